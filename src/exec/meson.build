# What godwit itself needs has no TLS in it: it is started for each command.
exec_lib = static_library('exec', files('anywhere.c', 'broker.c', 'descriptors.c', 'far.c', 'frames.c', 'fresh.c', 'given.c', 'init.c', 'input.c', 'kills.c', 'mounts.c', 'place.c', 'placeholders.c', 'turns.c', 'view.c'), dependencies : [base_dep, wire_dep], include_directories : src_inc)
exec_dep = declare_dependency(link_with : exec_lib, dependencies : [base_dep, wire_dep], include_directories : src_inc)
programs += {'godwit-execd': {'sources': files('execd.c'), 'deps': [exec_dep, link_dep]}}
executor_commands = files('command.c', 'gate.c', 'streams.c')
# Its functions are found once at its start, not again in each keeper that it forks.
programs += {'godwit-executor': {'sources': executor_commands + files('executor.c', 'keeper.c', 'keepers.c', 'login.c', 'watches.c'), 'deps': [account_dep, exec_dep, link_dep, seccomp_dep, serve_dep], 'link_args': ['-Wl,-z,now']}}
