# Lowest first: a folder may only use what stands before it (tests/lint/dependencies holds this).
# Each folder defines NAME_dep. All programs land in this directory, where they find each other.
src_inc = include_directories('.')
# Helpers are in a directory of their own, and everybody finds the others from where he is himself, wherever the tree is moved.
helpers_dir = get_option('libexecdir') / 'godwit'
relative = 'import os, sys; print(os.path.relpath(*(os.path.join(sys.argv[1], p) for p in sys.argv[2:])))'
to_helpers = run_command(python, '-c', relative, get_option('prefix'), helpers_dir, get_option('bindir'), check : true).stdout().strip()
to_programs = run_command(python, '-c', relative, get_option('prefix'), get_option('bindir'), helpers_dir, check : true).stdout().strip()
programs = {}
foreach d : ['base', 'privilege', 'http', 'wire', 'link', 'keys', 'syscalls', 'policy', 'image', 'home', 'guest', 'files', 'launch', 'node', 'sim', 'exec', 'client', 'sandbox', 'cli']
  if fs.is_file(d / 'meson.build')
    subdir(d)
  endif
endforeach
places = {'godwit' : get_option('bindir'), 'godwit-client' : get_option('bindir'), 'godwitd' : get_option('sbindir')}
built = {}
foreach name, parts : programs
  built += {name : executable(name, parts['sources'], dependencies : parts['deps'], link_args : parts.get('link_args', []), install : true,
    install_dir : places.get(name, helpers_dir))}
endforeach
# godwit make has it loaded into make, which knows nothing of sanitizers.
make_library = shared_library('godwit-make', 'cli/make/preload.c', 'cli/make/commands.c', 'cli/make/messages.c', 'cli/make/rule.c', 'exec/fresh.c',
  include_directories : src_inc, install : true, install_dir : helpers_dir, install_mode : 'rw-r--r--',
  gnu_symbol_visibility : 'hidden', override_options : ['b_sanitize=none'])
# The target `programs` is the whole product, without the tests.
everything = [make_library]
foreach name, program : built
  everything += program
endforeach
alias_target('programs', everything)
configure_file(input : 'cli/admin/enrol.sh', output : 'godwit-enrol', copy : true, install : true, install_mode : 'rwxr-xr-x',
  install_dir : helpers_dir)
