# The client for machines outside of the cluster: nothing of Linux in it. tools/build-windows-client builds it for Windows.
client_key = files('key.c')
client_session = files('session.c')
key_dep = declare_dependency(sources : client_key, dependencies : [base_dep, wire_dep], include_directories : src_inc)
programs += {'godwit-client': {'sources': client_session + files('main.c', 'sys_posix.c', 'tls.c'), 'deps': [key_dep, exec_dep, openssl_dep]}}
