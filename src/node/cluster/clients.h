/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Clients outside of the cluster. */
#ifndef GODWIT_NODE_CLIENTS_H
#define GODWIT_NODE_CLIENTS_H

#include <stdint.h>
#include "base/err.h"
#include "link/link.h"

struct node;
struct request;

void clients_load(struct node *n); /* a damaged file lets nobody in */
void clients_free(struct node *n);
void clients_forget(struct node *n); /* the file, too */
/* What exec_open_client() has come to; e->code 0: link_id and psk are valid. */
void client_ready(struct node *n, uint64_t id, const struct err *e, uint64_t link_id, const uint8_t psk[LINK_PSK_SIZE]);
void method_client_add(struct request *req);
void method_clients(struct request *req);
void method_client_remove(struct request *req);

#endif
