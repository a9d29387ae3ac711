keys_deps = [base_dep, privilege_dep, wire_dep, link_dep]
keys_lib = static_library('keys', files('carry.c', 'couriers.c', 'requests.c', 'tokens.c'), dependencies : keys_deps)
keys_dep = declare_dependency(link_with : keys_lib, dependencies : keys_deps)
programs += {'godwit-keys': {'sources': files('main.c'), 'deps': [keys_dep]}}
programs += {'godwit-courier': {'sources': files('courier_main.c'), 'deps': [keys_dep]}}
