# With -Dfuzz=true (clang) these are libFuzzer's; else each is a unit test of what once failed, and for a moment of what is like it.
fuzz_inc = include_directories('..')
samples_dep = declare_dependency(sources : wire_samples, include_directories : include_directories('../unit/wire'))
foreach name, deps : {'calls' : [syscalls_dep], 'control' : [node_dep], 'node' : [node_dep, samples_dep], 'texts' : [node_dep, image_dep, sim_dep]}
  if get_option('fuzz')
    executable('fuzz-' + name, name + '.c', dependencies : deps, include_directories : fuzz_inc, link_args : '-fsanitize=fuzzer')
  else
    test('fuzz-' + name, executable('fuzz-' + name, name + '.c', 'replay.c', dependencies : deps, include_directories : fuzz_inc),
      args : meson.current_source_dir() / 'seeds' / name, suite : 'unit')
  endif
endforeach
