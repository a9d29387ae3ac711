interface_c = custom_target('interface.c', input : ['embed.py', 'api/org.godwit.varlink'], output : 'interface.c', capture : true,
  command : [python, '@INPUT0@', '@INPUT1@', 'interface_text'])
node_deps = [base_dep, wire_dep, link_dep, syscalls_dep, policy_dep, jansson_dep, capng_dep, inih_dep]
node_lib = static_library('node', interface_c, files(
    'cluster/absent.c', 'process/accounts.c', 'cluster/address.c', 'report/summary.c', 'cluster/peer_calls.c', 'balance/placement.c', 'process/children.c', 'process/start.c', 'balance/start_queue.c', 'process/call_counts.c', 'process/call_rate.c', 'cluster/clients.c', 'report/overview.c', 'core/compress.c', 'core/config.c', 'cluster/conns.c', 'core/control.c', 'report/day.c', 'host/direct.c', 'report/doctor.c', 'report/doctor_probes.c', 'report/finding.c', 'host/drain.c', 'host/evict.c', 'balance/exchange.c', 'host/exec.c',
    'process/processes.c', 'api/processors.c', 'core/users.c', 'move/helpers.c', 'report/history.c', 'process/estimates.c', 'move/homecoming.c', 'report/hook.c', 'process/job.c', 'process/job_limits.c', 'cluster/join.c', 'core/json.c', 'core/launcher.c', 'report/lifecycle.c', 'balance/locality.c', 'process/looks.c', 'core/lookup.c', 'cluster/members.c', 'api/methods.c', 'api/methods_cluster.c', 'api/methods_day.c', 'api/methods_exec.c',
    'api/methods_history.c', 'api/methods_membership.c', 'api/methods_move.c', 'api/methods_process.c', 'move/moves.c', 'move/move_count.c', 'move/move_offer.c', 'cluster/nodeset.c', 'host/offers.c', 'host/admission.c', 'cluster/peers.c', 'balance/policy.c',
    'cluster/questions.c', 'cluster/reach.c', 'balance/record.c', 'move/relink.c', 'balance/returns.c', 'move/roster.c', 'move/move_requests.c', 'host/growth.c', 'host/guest_memory.c', 'host/memcg_event.c', 'process/sample.c', 'process/tty_notice.c', 'core/settings.c', 'process/shared_pages.c', 'balance/speed.c', 'core/state.c', 'report/explain.c', 'cluster/token.c', 'report/trial.c', 'cluster/token_text.c', 'core/random.c',
    'process/usage.c', 'core/words.c', 'api/writes_lost.c', 'report/metrics.c', 'report/metrics_http.c'),
  dependencies : node_deps, include_directories : src_inc)
node_dep = declare_dependency(link_with : node_lib, dependencies : node_deps, include_directories : src_inc)
programs += {'godwitd': {'sources': files('main.c'), 'deps': [node_dep]}}
