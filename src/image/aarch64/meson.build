arch_sources = files('clarify.c', 'clock.S', 'cpu.c', 'sigframe.c', 'stop.c', 'trap.c', 'vdso.c')
