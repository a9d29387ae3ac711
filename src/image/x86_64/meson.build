arch_sources = files('binding.c', 'clock.S', 'cpu.c', 'sigframe.c', 'stop.c', 'trap.c', 'vdso.c')
if machine_code
  arch_sources += files('access.c', 'detour.c', 'direct.S', 'direct_stub.c', 'flags.S', 'flags_code.c', 'window.S')
endif
