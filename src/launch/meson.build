launch_lib = static_library('launch', files('check.c', 'group.c', 'io.c', 'jobs.c', 'memory.c', 'patience.c', 'shares.c', 'spawn.c'), dependencies : [base_dep, wire_dep], include_directories : src_inc)
launch_dep = declare_dependency(link_with : launch_lib, dependencies : [base_dep, wire_dep], include_directories : src_inc)
programs += {'godwit-hook': {'sources': files('hook.c', 'user.c'), 'deps': [base_dep]}}
programs += {'godwit-opener': {'sources': files('opener.c', 'user.c'), 'deps': [base_dep, wire_dep]}}
programs += {'godwit-launcher': {'sources': files('children.c', 'main.c', 'requests.c'), 'deps': [launch_dep]}}
