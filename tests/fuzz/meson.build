# With -Dfuzz=true (clang) these are libFuzzer's; else each is a unit test of what once failed, and for a moment of what is like it.
fuzz_inc = include_directories('..')
samples_dep = declare_dependency(sources : wire_samples, include_directories : include_directories('../unit/wire'))
# image.c has its own of these.
dummy_task = []
foreach name : ['cpu_get_rseq', 'ioctl', 'maps_read', 'pages_next', 'pages_open', 'ptrace']
  dummy_task += '-Wl,--wrap=' + name
endforeach
in_memory_dep = declare_dependency(sources : 'no_disk.c', link_args : '-Wl,--wrap=fsync')
fuzz_targets = {
  'calls' : {'deps' : [syscalls_dep]},
  'client' : {'deps' : [exec_dep, openssl_dep], 'objects' : built['godwit-client'].extract_objects(client_session)},
  'code' : {'deps' : [image_dep]},
  'control' : {'deps' : [node_dep, keys_dep, in_memory_dep]},
  'executor' : {'deps' : [exec_dep, link_dep], 'objects' : built['godwit-executor'].extract_objects(executor_commands)},
  'image' : {'deps' : [image_dep, declare_dependency(link_args : dummy_task)]},
  'http' : {'deps' : [cli_dep]},
  'keys' : {'deps' : [keys_dep, in_memory_dep]},
  'launcher' : {'deps' : [account_dep, launch_dep, privilege_dep, declare_dependency(link_args : ['-Wl,--wrap=spawn_find,--wrap=spawn_zygote'])],
    'objects' : built['godwit-launcher'].extract_objects(launcher_requests)},
  'link' : {'deps' : [link_dep, openssl_dep]},
  'make' : {'deps' : [cli_dep]},
  'node' : {'deps' : [node_dep, keys_dep, samples_dep, in_memory_dep, declare_dependency(link_args : '-Wl,--wrap=link_peer_name')]},
  'texts' : {'deps' : [node_dep, image_dep, sim_dep], 'objects' : built['godwit-client'].extract_objects(client_key)},
  'wire' : {'deps' : [exec_dep]},
}
if get_option('fuzz')
  driver_dep = declare_dependency(link_args : '-fsanitize=fuzzer')
else
  driver_dep = declare_dependency(link_with : static_library('replay', 'replay.c', dependencies : base_dep, include_directories : src_inc))
endif
for_fuzzing = []
foreach name, parts : fuzz_targets
  # Not optimised: that takes longer than they run.
  target = executable('fuzz-' + name, name + '.c', dependencies : [driver_dep, parts['deps']], objects : parts.get('objects', []),
    include_directories : fuzz_inc, override_options : ['optimization=0'])
  for_fuzzing += target
  if not get_option('fuzz')
    test('fuzz-' + name, target, args : meson.current_source_dir() / 'seeds' / name, suite : 'unit')
  endif
endforeach
# The real programs with a peer that lies, for live.py.
mutator = static_library('mutator', 'mutator.c', dependencies : link_dep, include_directories : src_inc)
foreach name : ['godwit-agent', 'godwit-courier', 'godwit-executor', 'godwit-files', 'godwit-shepherd', 'godwitd']
  for_fuzzing += executable('lied-to-' + name, objects : built[name].extract_all_objects(recursive : false), link_whole : mutator,
    dependencies : programs[name]['deps'], link_args : '-Wl,--wrap=link_recv,--wrap=link_recv_wait')
endforeach
foreach name, program : built
  for_fuzzing += program
endforeach
alias_target('fuzz-targets', for_fuzzing, yard)
