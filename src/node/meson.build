node_sources = files(
  'helper_messages.c', 'hooks.c', 'membership.c', 'peer_messages.c',
  'api/interface.c', 'api/methods.c', 'api/methods_cluster.c', 'api/methods_day.c', 'api/methods_exec.c', 'api/methods_history.c',
    'api/methods_membership.c', 'api/methods_move.c', 'api/methods_process.c', 'api/node_set.c', 'api/process_list.c', 'api/processors.c',
    'api/writes_lost.c',
  'balance/orders.c', 'balance/policy.c', 'balance/programs.c', 'balance/reservations.c', 'balance/rounds.c', 'balance/start_queue.c',
  'cluster/absent.c', 'cluster/address.c', 'cluster/clients.c', 'cluster/conns.c', 'cluster/gossip.c', 'cluster/join.c', 'cluster/lookup.c',
    'cluster/members.c', 'cluster/peer_calls.c', 'cluster/peers.c', 'cluster/questions.c', 'cluster/reach.c', 'cluster/renewal.c', 'cluster/state.c',
  'core/compress.c', 'core/config.c', 'core/control.c', 'core/json.c', 'core/key_monitor.c', 'core/launcher.c', 'core/planner.c', 'core/random.c',
    'core/record.c', 'core/settings.c', 'core/speed.c', 'core/users.c', 'core/why.c', 'core/words.c',
  'host/admission.c', 'host/bounds.c', 'host/direct.c', 'host/drain.c', 'host/evict.c', 'host/exec.c', 'host/growth.c', 'host/guest_memory.c',
    'host/memcg_event.c', 'host/move_requests.c', 'host/offers.c',
  'move/homecoming.c', 'move/job_limits.c', 'move/move_count.c', 'move/move_offer.c', 'move/moves.c', 'move/pause.c', 'move/relink.c',
    'move/roster.c', 'move/safety.c', 'move/shared_pages.c', 'move/spilling.c', 'move/stopped.c',
  'process/automatic.c', 'process/call_counts.c', 'process/helpers.c', 'process/job.c', 'process/measure.c', 'process/processes.c',
    'process/sample.c', 'process/shepherd_settings.c', 'process/tty_notice.c', 'process/usage.c',
  'report/accounts.c', 'report/day.c', 'report/doctor.c', 'report/doctor_probes.c', 'report/dry_runs.c', 'report/explain.c', 'report/finding.c',
    'report/history.c', 'report/hook.c', 'report/lifecycle.c', 'report/metrics.c', 'report/metrics_server.c', 'report/overview.c', 'report/rows.c',
    'report/summary.c', 'report/traces.c', 'report/trial.c',
)
node_deps = [base_dep, privilege_dep, wire_dep, link_dep, syscalls_dep, policy_dep, jansson_dep, inih_dep]
node_lib = static_library('node', node_sources,
  dependencies : node_deps, include_directories : src_inc)
node_dep = declare_dependency(link_with : node_lib, dependencies : node_deps, include_directories : src_inc)
programs += {'godwitd': {'sources': files('main.c'), 'deps': [node_dep]}}
programs += {'godwit-metrics': {'sources': files('report/metrics_main.c'), 'deps': [http_dep, privilege_dep]}}
