sanitized = get_option('b_sanitize') == 'none' ? [] : ['-DSANITIZED']
privilege_deps = [base_dep, capng_dep, seccomp_dep]
privilege_lib = static_library('privilege', files('own_filter.c', 'rights.c'), dependencies : privilege_deps, c_args : sanitized)
privilege_dep = declare_dependency(link_with : privilege_lib, dependencies : privilege_deps)
