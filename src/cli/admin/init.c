/* SPDX-License-Identifier: GPL-2.0-or-later */
/* godwit init: the first node of a new cluster; what join has in common with it; godwit node address. */
#include <errno.h>
#include <string.h>
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "membership.h"
#include "cli/core/out.h"

json_t *membership_params(struct cli *cx, struct err *e)
{
	const char *name = cli_value(cx, "name"), *address = cli_value(cx, "address"), *port = cli_value(cx, "port");
	json_t *params = json_object();
	double number = 0;

	if (port && cli_number(port, "port", 1, 65535, &number, e) < 0) {
		json_decref(params);
		return nullptr;
	}
	if (name)
		(void)json_object_set_new(params, "name", json_string(name));
	if (address)
		(void)json_object_set_new(params, "address", json_string(address));
	if (port)
		(void)json_object_set_new(params, "port", json_integer((json_int_t)number));
	return params;
}

void membership_warn(const json_t *reply)
{
	const json_t *one;
	size_t i;

	json_array_foreach(json_object_get(reply, "warnings"), i, one)
	{
		_cleanup_free_ char *text = out_safe(json_string_value(one));

		(void)fprintf(stderr, "godwit: %s\n", text);
	}
}

int membership_address(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	const char *address = cx->argc > 1 ? cx->argv[1] : nullptr;
	struct err e = {0};

	if (client_ask(cx->at, "Address", json_pack("{s:s*}", "address", address), 15, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	(void)printf("%s port %.0f\n", out_str(reply, "address"), out_num(reply, "port"));
	membership_warn(reply);
	return CLI_OK;
}

/* ADDRESS, ADDRESS:PORT or [ADDRESS]:PORT. nullptr with e. */
static json_t *meet_params(const char *typed, struct err *e)
{
	const char *colon = strrchr(typed, ':');
	double port;

	if (!colon || colon == typed || (colon != strchr(typed, ':') && colon[-1] != ']'))
		return json_pack("{s:s}", "address", typed);
	if (cli_number(colon + 1, "port", 1, 65535, &port, e) < 0)
		return nullptr;
	return json_pack("{s:s%, s:i}", "address", typed, (size_t)(colon - typed), "port", (int)port);
}

int membership_meet(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};
	json_t *params;

	if (cx->argc < 2) {
		(void)err_set(&e, -EINVAL, "node meet: at which address?");
		return cli_fail(&e);
	}
	params = meet_params(cx->argv[1], &e);
	if (e.code || client_ask(cx->at, "Meet", params, 15, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json"))
		out_json(reply);
	else
		(void)printf("%s is at %s port %.0f\n", out_str(reply, "node"), out_str(reply, "address"),
			     out_num(reply, "port"));
	return CLI_OK;
}

int verb_init(struct cli *cx)
{
	_cleanup_json_ json_t *reply = nullptr;
	struct err e = {0};
	json_t *params = membership_params(cx, &e);

	if (!params || client_ask(cx->at, "Init", params, 15, &reply, &e) < 0)
		return cli_fail(&e);
	if (cli_given(cx, "json")) {
		out_json(reply);
		return CLI_OK;
	}
	(void)printf("cluster %s\nnode %s at %s port %.0f\n", out_str(reply, "fingerprint"), out_str(reply, "name"),
		     out_str(reply, "address"), out_num(reply, "port"));
	membership_warn(reply);
	(void)fprintf(stderr, "Next, for all further nodes: godwit token --uses N here, godwit join - there.\n");
	return CLI_OK;
}
