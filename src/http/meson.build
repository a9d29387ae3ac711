http_lib = static_library('http', files('request.c', 'server.c'), dependencies : base_dep)
http_dep = declare_dependency(link_with : http_lib, dependencies : base_dep)
