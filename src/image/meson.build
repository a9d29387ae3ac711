subdir(arch)
image_lib = static_library('image', files('alone.c', 'at_home.c', 'batch.c', 'build.c', 'capture.c', 'elf_file.c', 'ending.c', 'force.c', 'forecast.c', 'guards.c', 'handover.c', 'head.c', 'inspect.c', 'io_uring.c', 'layout.c', 'maps.c', 'missing.c', 'old_pages.c', 'pages.c', 'postcopy.c', 'precopy.c', 'precopy_room.c', 'rejoin.c', 'send.c', 'shared_vm.c', 'sparse.c', 'thread.c', 'tracee.c', 'tracee_calls.c', 'tracee_memory.c', 'twin.c', 'uprobes.c', 'procfs.c', 'procfs_figures.c', 'procfs_live.c', 'procfs_maps.c',
  'rseq.c', 'sigframe.c', 'vdso_symbols.c') + arch_sources, dependencies : [base_dep, wire_dep, link_dep, syscalls_dep, privilege_dep])
image_dep = declare_dependency(link_with : image_lib, dependencies : [base_dep, wire_dep, link_dep, syscalls_dep, privilege_dep])
