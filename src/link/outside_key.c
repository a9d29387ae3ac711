/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An Ed25519 key whose private half lies in another process, as a provider of OpenSSL: provider-keymgmt(7) and
 * provider-signature(7). It has a library context of its own, so no other key ever meets it. As it exports nothing,
 * TLS comes here for the signature.
 */
#include "tls.h"

#include <string.h>
#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/provider.h>

#define PROVIDER "godwit"
#define SIGNER "godwit-signer" /* a parameter: struct link_signer */

struct key {
	uint8_t public[LINK_KEY_SIZE];
	struct link_signer signer; /* none: a public key that was imported to be compared */
};

static void *new_key(void *provider)
{
	return calloc(1, sizeof(struct key));
}

static int has(const void *key, int selection)
{
	return key && (!(selection & OSSL_KEYMGMT_SELECT_PRIVATE_KEY) || ((const struct key *)key)->signer.sign);
}

static int match(const void *a, const void *b, int selection)
{
	return !memcmp(((const struct key *)a)->public, ((const struct key *)b)->public, LINK_KEY_SIZE);
}

static bool copy_param(const OSSL_PARAM params[], const char *name, void *to, size_t n)
{
	const OSSL_PARAM *p = OSSL_PARAM_locate_const(params, name);

	return p && p->data_size == n && memcpy(to, p->data, n);
}

static int import(void *key, int selection, const OSSL_PARAM params[])
{
	struct key *k = key;

	(void)copy_param(params, SIGNER, &k->signer, sizeof(k->signer));
	return copy_param(params, OSSL_PKEY_PARAM_PUB_KEY, k->public, sizeof(k->public));
}

static const OSSL_PARAM *import_types(int selection)
{
	static const OSSL_PARAM types[] = {OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, nullptr, 0),
					   OSSL_PARAM_octet_string(SIGNER, nullptr, 0), OSSL_PARAM_END};

	return types;
}

static const OSSL_PARAM *gettable(void *provider)
{
	static const OSSL_PARAM types[] = {OSSL_PARAM_int(OSSL_PKEY_PARAM_BITS, nullptr),
					   OSSL_PARAM_int(OSSL_PKEY_PARAM_SECURITY_BITS, nullptr),
					   OSSL_PARAM_int(OSSL_PKEY_PARAM_MAX_SIZE, nullptr), OSSL_PARAM_END};

	return types;
}

static bool tell(OSSL_PARAM params[], const char *name, int value)
{
	OSSL_PARAM *p = OSSL_PARAM_locate(params, name);

	return !p || OSSL_PARAM_set_int(p, value);
}

static int get_params(void *key, OSSL_PARAM params[])
{
	return tell(params, OSSL_PKEY_PARAM_BITS, 256) && tell(params, OSSL_PKEY_PARAM_SECURITY_BITS, 128) &&
	       tell(params, OSSL_PKEY_PARAM_MAX_SIZE, LINK_SIGNATURE_SIZE);
}

static void *new_signing(void *provider, const char *properties)
{
	return calloc(1, sizeof(struct link_signer));
}

static int begin_signing(void *signing, const char *digest, void *key, const OSSL_PARAM params[])
{
	if (key)
		*(struct link_signer *)signing = ((struct key *)key)->signer;
	return !digest || !*digest;
}

static int sign(void *signing, unsigned char *signature, size_t *ret_len, size_t cap, const unsigned char *p, size_t n)
{
	const struct link_signer *s = signing;

	*ret_len = LINK_SIGNATURE_SIZE;
	return !signature || (cap >= LINK_SIGNATURE_SIZE && s->sign && s->sign(s->arg, p, n, signature) == 0);
}

#define FUNCTION(name, fn) {OSSL_FUNC_##name, (void (*)(void))(fn)}

static const OSSL_ALGORITHM *operations(void *provider, int operation, int *no_cache)
{
	static const OSSL_DISPATCH keys[] = {FUNCTION(KEYMGMT_NEW, new_key),
					     FUNCTION(KEYMGMT_FREE, free),
					     FUNCTION(KEYMGMT_HAS, has),
					     FUNCTION(KEYMGMT_MATCH, match),
					     FUNCTION(KEYMGMT_IMPORT, import),
					     FUNCTION(KEYMGMT_IMPORT_TYPES, import_types),
					     FUNCTION(KEYMGMT_GET_PARAMS, get_params),
					     FUNCTION(KEYMGMT_GETTABLE_PARAMS, gettable),
					     {0}};
	static const OSSL_DISPATCH signatures[] = {FUNCTION(SIGNATURE_NEWCTX, new_signing),
						   FUNCTION(SIGNATURE_FREECTX, free),
						   FUNCTION(SIGNATURE_DIGEST_SIGN_INIT, begin_signing),
						   FUNCTION(SIGNATURE_DIGEST_SIGN, sign),
						   {0}};
	static const OSSL_ALGORITHM key[] = {{"ED25519", "provider=" PROVIDER, keys}, {0}},
				    signature[] = {{"ED25519", "provider=" PROVIDER, signatures}, {0}};

	*no_cache = 0;
	return operation == OSSL_OP_KEYMGMT ? key : operation == OSSL_OP_SIGNATURE ? signature : nullptr;
}

static int begin_provider(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *in, const OSSL_DISPATCH **out,
			  void **provider)
{
	static const OSSL_DISPATCH functions[] = {FUNCTION(PROVIDER_QUERY_OPERATION, operations), {0}};

	*out = functions;
	*provider = nullptr;
	return 1;
}

static OSSL_LIB_CTX *own_library(void)
{
	static OSSL_LIB_CTX *library;
	static OSSL_PROVIDER *provider;

	if (!library)
		library = OSSL_LIB_CTX_new();
	if (library && !provider && OSSL_PROVIDER_add_builtin(library, PROVIDER, begin_provider))
		provider = OSSL_PROVIDER_load(library, PROVIDER);
	return provider ? library : nullptr;
}

EVP_PKEY *tls_outside_key(X509 *cert, struct link_signer signer)
{
	uint8_t public[LINK_KEY_SIZE];
	OSSL_PARAM params[] = {OSSL_PARAM_octet_string(OSSL_PKEY_PARAM_PUB_KEY, public, sizeof(public)),
			       OSSL_PARAM_octet_string(SIGNER, &signer, sizeof(signer)), OSSL_PARAM_END};
	OSSL_LIB_CTX *library = tls_cert_key(cert, public) ? own_library() : nullptr;
	EVP_PKEY_CTX *ctx = library ? EVP_PKEY_CTX_new_from_name(library, "ED25519", nullptr) : nullptr;
	EVP_PKEY *key = nullptr;

	if (ctx && EVP_PKEY_fromdata_init(ctx) == 1)
		(void)EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_KEYPAIR, params);
	EVP_PKEY_CTX_free(ctx);
	return key;
}
