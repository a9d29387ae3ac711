interface_c = custom_target('interface.c', input : ['embed.py', 'org.godwit.varlink'], output : 'interface.c', capture : true,
  command : [python, '@INPUT0@', '@INPUT1@', 'interface_text'])
node_deps = [base_dep, wire_dep, link_dep, syscalls_dep, policy_dep, jansson_dep, capng_dep, inih_dep]
node_lib = static_library('node', interface_c, files(
    'absent.c', 'accounts.c', 'address.c', 'answers.c', 'peer_calls.c', 'placement.c', 'children.c', 'start.c', 'turns.c', 'call_counts.c', 'call_rate.c', 'clients.c', 'cluster.c', 'compress.c', 'config.c', 'conns.c', 'control.c', 'day.c', 'direct.c', 'doctor.c', 'doctor_probes.c', 'finding.c', 'drain.c', 'evict.c', 'exchange.c', 'exec.c',
    'processes.c', 'processors.c', 'users.c', 'helpers.c', 'history.c', 'habits.c', 'homecoming.c', 'hook.c', 'job.c', 'job_limits.c', 'join.c', 'json.c', 'launcher.c', 'lives.c', 'locality.c', 'looks.c', 'lookup.c', 'members.c', 'methods.c', 'methods_cluster.c', 'methods_day.c', 'methods_exec.c',
    'methods_history.c', 'methods_membership.c', 'methods_move.c', 'methods_process.c', 'moves.c', 'move_count.c', 'move_offer.c', 'nodeset.c', 'offers.c', 'admission.c', 'peers.c', 'policy.c',
    'questions.c', 'reach.c', 'record.c', 'relink.c', 'returns.c', 'roster.c', 'move_requests.c', 'growth.c', 'guest_memory.c', 'memcg_event.c', 'sample.c', 'say.c', 'settings.c', 'shared_pages.c', 'speed.c', 'state.c', 'there.c', 'token.c', 'trial.c', 'token_text.c', 'random.c',
    'usage.c', 'words.c', 'writes_lost.c', 'metrics.c', 'metrics_http.c'),
  dependencies : node_deps, include_directories : src_inc)
node_dep = declare_dependency(link_with : node_lib, dependencies : node_deps, include_directories : src_inc)
programs += {'godwitd': {'sources': files('main.c'), 'deps': [node_dep]}}
