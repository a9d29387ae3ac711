# With -Dfuzz=true (clang) these are libFuzzer's; else each is a unit test of what once failed, and for a moment of what is like it.
fuzz_inc = include_directories('..')
samples_dep = declare_dependency(sources : wire_samples, include_directories : include_directories('../unit/wire'))
# image.c has its own of these.
dummy_task = []
foreach name : ['cpu_get_rseq', 'ioctl', 'maps_read', 'pages_next', 'pages_open', 'ptrace']
  dummy_task += '-Wl,--wrap=' + name
endforeach
fuzz_targets = {
  'calls' : {'deps' : [syscalls_dep]},
  'client' : {'deps' : [exec_dep, openssl_dep], 'objects' : built['godwit-client'].extract_objects(client_session)},
  'control' : {'deps' : [node_dep]},
  'executor' : {'deps' : [exec_dep, link_dep], 'objects' : built['godwit-executor'].extract_objects(executor_commands)},
  'image' : {'deps' : [image_dep, declare_dependency(link_args : dummy_task)]},
  'link' : {'deps' : [link_dep, openssl_dep]},
  'make' : {'deps' : [exec_dep]},
  'node' : {'deps' : [node_dep, samples_dep]},
  'texts' : {'deps' : [node_dep, image_dep, sim_dep], 'objects' : built['godwit-client'].extract_objects(client_key)},
  'wire' : {'deps' : [exec_dep]},
}
if get_option('fuzz')
  driver_dep = declare_dependency(link_args : '-fsanitize=fuzzer')
else
  driver_dep = declare_dependency(link_with : static_library('replay', 'replay.c', dependencies : base_dep, include_directories : src_inc))
endif
foreach name, parts : fuzz_targets
  # Not optimised: that takes longer than they run.
  target = executable('fuzz-' + name, name + '.c', dependencies : [driver_dep, parts['deps']], objects : parts.get('objects', []),
    include_directories : fuzz_inc, override_options : ['optimization=0'])
  if not get_option('fuzz')
    test('fuzz-' + name, target, args : meson.current_source_dir() / 'seeds' / name, suite : 'unit')
  endif
endforeach
