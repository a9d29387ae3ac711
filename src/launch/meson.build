launch_lib = static_library('launch', files('check.c', 'group.c', 'io.c', 'memory.c', 'patience.c', 'quotas.c', 'shares.c', 'spawn.c'), dependencies : [base_dep, wire_dep], include_directories : src_inc)
launch_dep = declare_dependency(link_with : launch_lib, dependencies : [base_dep, wire_dep], include_directories : src_inc)
programs += {'godwit-hook': {'sources': files('hook.c', 'user.c'), 'deps': [base_dep]}}
programs += {'godwit-opener': {'sources': files('opener.c', 'user.c'), 'deps': [account_dep, privilege_dep, wire_dep]}}
programs += {'godwit-gate': {'sources': files('gate.c'), 'deps': [base_dep, privilege_dep]}}
programs += {'godwit-watcher': {'sources': files('watched_mounts.c', 'watcher.c', 'written.c'), 'deps': [base_dep, privilege_dep]}}
launcher_requests = files('requests.c')
programs += {'godwit-launcher': {'sources': launcher_requests + files('children.c', 'main.c', 'watchers.c'), 'deps': [launch_dep]}}
