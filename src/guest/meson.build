programs += {'godwit-agent' : {
  'sources' : files('abilities.c', 'absent_pages.c', 'action_table.c', 'actions.c', 'allocations.c', 'alone.c', 'arrive.c', 'barriers.c', 'binding.c', 'cache.c', 'calls.c', 'clock.c', 'content.c', 'cpu.c', 'cpu_faults.c', 'cpu_hiding.c', 'cpu_list.c', 'cwd.c',
                    'detours.c', 'devices.c', 'direct.c', 'direct_calls.c', 'direct_offers.c', 'direct_short.c', 'directories.c', 'family.c', 'fence.c', 'file_cache.c', 'file_opens.c', 'file_pages.c', 'file_reads.c',
                    'file_positions.c', 'file_scans.c', 'file_writes.c', 'files.c', 'fixed.c', 'footprint.c', 'fork.c',
                    'futex_realtime.c', 'futex_restart.c', 'futex_timeout.c', 'heartbeat.c', 'hold.c', 'huge_pages.c', 'jobctl.c', 'leave.c', 'link.c',
                    'listing.c', 'long_calls.c', 'look_ahead.c', 'main.c', 'map.c', 'mappings.c', 'mask.c', 'memory.c', 'moment.c', 'names.c', 'nice.c', 'opener.c', 'orders.c', 'pace.c', 'paths.c',
                    'pipe_reads.c', 'places.c', 'postcopy.c', 'precopy.c', 'prepare.c', 'procfs.c', 'raw_clock.c', 'refusals.c', 'registers.c', 'semaphores.c', 'served.c', 'signal_loan.c', 'signals.c', 'sleeps.c', 'spins.c',
                    'start.c', 'step.c', 'stops.c', 'streams.c', 'threads.c', 'turns.c', 'twins.c', 'unmapped.c', 'windows.c', 'young.c',
                    'young_calls.c', 'zone.c',
                    'x86_64/action_code.S'),
  'deps' : [image_dep, syscalls_dep, link_dep],
  'link_args' : ['-Wl,-z,now']}} # all its functions are found once, by the zygote
