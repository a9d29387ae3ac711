/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The hash function FNV-1a, with 64 bits. Each function continues the hash that it is given, which is HASH_START or a
 * seed at first.
 * Promise: the values never change, as recordings and programs.json contain some. Must not: be used where an attacker
 * gains from a collision.
 */
#ifndef GODWIT_BASE_HASH_H
#define GODWIT_BASE_HASH_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

constexpr uint64_t HASH_START = 0xcbf29ce484222325;

/* Adds a value in one step. For a byte, that is a step of FNV-1a. */
static inline uint64_t hash_add(uint64_t hash, uint64_t value)
{
	return (hash ^ value) * 0x100000001b3;
}

static inline uint64_t hash_add_bytes(uint64_t hash, const void *bytes, size_t n)
{
	for (size_t i = 0; i < n; i++)
		hash = hash_add(hash, ((const uint8_t *)bytes)[i]);
	return hash;
}

static inline uint64_t hash_add_text(uint64_t hash, const char *text)
{
	return hash_add_bytes(hash, text, strlen(text));
}

#endif
