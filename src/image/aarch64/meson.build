arch_sources = files('clarify.c', 'clock.S', 'cpu.c', 'first_argument.c', 'sigframe.c', 'stop.c', 'trap.c', 'vdso.c')
