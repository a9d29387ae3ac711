/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of methods: what exists on the control socket and who may call it.
 * Must not: hold code; each method stands in the file of its subject.
 */
#include "methods.h"

#include "node_set.h"
#include "node/cluster/clients.h"
#include "node/report/doctor.h"
#include "node/core/node.h"
#include "node/report/metrics.h"
#include "node/report/overview.h"

const struct control_method node_methods[] = {
    {"org.godwit.Init", method_init, ACCESS_ADMIN, false},
    {"org.godwit.Token", method_token, ACCESS_ADMIN, false},
    {"org.godwit.TokenWithdraw", method_token_withdraw, ACCESS_ADMIN, false},
    {"org.godwit.Join", method_join, ACCESS_ADMIN, false},
    {"org.godwit.Address", method_address, ACCESS_ADMIN, false},
    {"org.godwit.Meet", method_meet, ACCESS_ADMIN, false},
    {"org.godwit.Forget", method_forget, ACCESS_ADMIN, false},
    {"org.godwit.RenewKey", method_renew_key, ACCESS_ADMIN, false},
    {"org.godwit.Leave", method_leave, ACCESS_ADMIN, false},
    {"org.godwit.Nodes", method_nodes, ACCESS_ALL, false},
    {"org.godwit.Processors", method_processors, ACCESS_ALL, false},
    {"org.godwit.NodeSet", method_node_set, ACCESS_ADMIN, false},
    {"org.godwit.Cluster", method_cluster, ACCESS_ALL, false},
    {"org.godwit.Metrics", method_metrics, ACCESS_ALL, false},
    {"org.godwit.Status", method_status, ACCESS_ALL, false},
    {"org.godwit.Processes", method_processes, ACCESS_ALL, false},
    {"org.godwit.History", method_history, ACCESS_ALL, false},
    {"org.godwit.Day", method_day, ACCESS_ALL, false},
    {"org.godwit.Where", method_where, ACCESS_ALL, false},
    {"org.godwit.Why", method_why, ACCESS_ALL, false},
    {"org.godwit.Migrate", method_migrate, ACCESS_ALL, false},
    {"org.godwit.Checkpoint", method_checkpoint, ACCESS_ALL, false},
    {"org.godwit.Register", method_register, ACCESS_ALL, false},
    {"org.godwit.Auto", method_auto, ACCESS_ALL, false},
    {"org.godwit.Pin", method_pin, ACCESS_ALL, false},
    {"org.godwit.Treat", method_treat, ACCESS_ALL, false},
    {"org.godwit.Reads", method_reads, ACCESS_ADMIN, false},
    {"org.godwit.WritesLost", method_writes_lost, ACCESS_ADMIN, false},
    {"org.godwit.Trace", method_trace, ACCESS_ALL, true},
    {"org.godwit.Place", method_place, ACCESS_ALL, false},
    {"org.godwit.ExecOpen", method_exec_open, ACCESS_ALL, false},
    {"org.godwit.Patience", method_patience, ACCESS_ALL, false},
    {"org.godwit.ClientAdd", method_client_add, ACCESS_ADMIN, false},
    {"org.godwit.Clients", method_clients, ACCESS_ADMIN, false},
    {"org.godwit.ClientRemove", method_client_remove, ACCESS_ADMIN, false},
    {"org.godwit.Doctor", doctor_start, ACCESS_ALL, false},
    {nullptr, nullptr, ACCESS_ALL, false},
};
