# SPDX-License-Identifier: GPL-2.0-or-later
yard = executable('yard', 'yard.c', dependencies : [base_dep, wire_dep, syscalls_dep, launch_dep])
watcher = executable('watcher', 'watcher.c')
executable('lost-writer', 'lost-writer.c', dependencies : base_dep)
if not machine_code
  subdir_done() # such a build only moves tests/programs
endif
executable('bind-slowly', 'bind-slowly.c', override_options : ['b_sanitize=none'])
executable('ask-cpu', 'ask-cpu.c', link_args : '-pthread', override_options : ['b_sanitize=none'])
executable('traced-by-child', 'traced-by-child.c', link_args : '-pthread', override_options : ['b_sanitize=none'])
executable('every-call', 'every-call.c', link_args : '-pthread', override_options : ['b_sanitize=none'])
executable('thread-execs', 'thread-execs.c', link_args : '-pthread', override_options : ['b_sanitize=none'])
# They pass bad addresses, cause faults, or have stacks that a sanitizer does not know.
foreach name : ['random-births', 'random-io', 'random-signals', 'random-threads']
  executable(name, name + '.c', link_args : '-pthread', override_options : ['b_sanitize=none'])
endforeach
shared_module('clock-lies', 'clock-lies.c', name_prefix : '', override_options : ['b_sanitize=none'])
shared_module('keeps-flags', 'keeps-flags.c', name_prefix : '', override_options : ['b_sanitize=none'])
shared_module('signal-tracee', 'signal-tracee.c', name_prefix : '', override_options : ['b_sanitize=none'])
shared_module('steps-vdso', 'steps-vdso.c', name_prefix : '', override_options : ['b_sanitize=none'])
shared_module('no-pagemap-scan', 'no-pagemap-scan.c', name_prefix : '', override_options : ['b_sanitize=none'])
shared_module('no-droppable', 'no-droppable.c', name_prefix : '', override_options : ['b_sanitize=none'])
shared_module('no-force', 'no-force.c', name_prefix : '', override_options : ['b_sanitize=none'])
shared_module('no-force-reads', 'no-force.c', c_args : '-DREADS', name_prefix : '', override_options : ['b_sanitize=none'])
shared_module('per-cpu', 'per-cpu.c', name_prefix : '', override_options : ['b_sanitize=none'])
# A daemon that speaks the next version of the protocol: only these files know the number.
godwitd_next = executable('godwitd-next',
  files('../../src/node/main.c', '../../src/node/cluster/conns.c', '../../src/node/cluster/peers.c', '../../src/node/cluster/join.c', '../../src/wire/wire.c'),
  c_args : ['-DWIRE_PROTOCOL=3'], dependencies : [node_dep])
# Agents without a folder, or without both: tests/cluster/loan/without.py.
foreach name, without : {'loans' : ['loan'], 'cache' : ['cache'], 'both' : ['loan', 'cache']}
  kept = []
  foreach source : guest_sources
    if fs.name(fs.parent(source)) not in without
      kept += source
    endif
  endforeach
  executable('agent-without-' + name, 'loan' in without ? 'no-loans.c' : [], 'cache' in without ? 'no-cache.c' : [],
    objects : built['godwit-agent'].extract_objects(kept), dependencies : programs['godwit-agent']['deps'], include_directories : src_inc)
endforeach
