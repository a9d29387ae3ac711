cli_jansson_dep = dependency('jansson', static : get_option('b_sanitize') == 'none') # as the command `godwit` is linked
sandbox_deps = [base_dep, wire_dep, cli_jansson_dep]
sandbox_lib = static_library('sandbox', files('cgroup.c', 'net.c', 'node.c', 'remove.c', 'sandbox.c', 'switch.c', 'tool.c'), include_directories : src_inc, dependencies : sandbox_deps)
sandbox_dep = declare_dependency(link_with : sandbox_lib, dependencies : sandbox_deps)
