image_lib = static_library('image', files('alone.c', 'batch.c', 'build.c', 'capture.c', 'forecast.c', 'guards.c', 'handover.c', 'head.c', 'inspect.c', 'layout.c', 'maps.c', 'missing.c', 'pages.c', 'postcopy.c', 'precopy.c', 'send.c', 'thread.c', 'tracee.c', 'twin.c', 'procfs.c',
  'x86_64/cpu.c', 'x86_64/clock.S', 'x86_64/sigframe.c', 'x86_64/trap.c', 'x86_64/vdso.c', 'x86_64/detour.c', 'x86_64/window.S'), dependencies : [base_dep, wire_dep, link_dep, syscalls_dep])
image_dep = declare_dependency(link_with : image_lib, dependencies : [base_dep, wire_dep, link_dep, syscalls_dep])
