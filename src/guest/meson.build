programs += {'godwit-agent' : {
  'sources' : files('task/abilities.c', 'memory/absent_pages.c', 'signal/action_table.c', 'signal/actions.c', 'memory/allocations.c', 'memory/exclusive_shm.c', 'move/arrive.c', 'task/barriers.c', 'move/binding.c', 'loan/blocks.c', 'core/forward.c', 'time/clock.c', 'loan/content.c', 'time/cputime.c', 'signal/cpu_faults.c', 'task/cpu_hiding.c', 'cache/cpu_list.c', 'cache/cwd.c',
                    'stub/detours.c', 'loan/device.c', 'loan/direct.c', 'loan/direct_calls.c', 'loan/direct_offers.c', 'loan/direct_short.c', 'cache/directories.c', 'task/family.c', 'move/fence.c', 'loan/revalidate.c', 'loan/flags.c', 'memory/file_pages.c', 'loan/read.c',
                    'loan/position.c', 'cache/readahead.c', 'loan/write.c', 'loan/file.c', 'cache/answers.c', 'stub/footprint.c', 'task/fork.c',
                    'time/futex_realtime.c', 'time/futex_restart.c', 'time/futex_timeout.c', 'core/heartbeat.c', 'task/suspend.c', 'memory/huge_pages.c', 'signal/jobctl.c', 'move/leave.c', 'core/link.c',
                    'cache/listing.c', 'loan/long_calls.c', 'move/look_ahead.c', 'main.c', 'memory/map.c', 'memory/mappings.c', 'signal/mask.c', 'core/memory.c', 'cache/epoch.c', 'cache/attributes.c', 'task/nice.c', 'loan/opener.c', 'orders.c', 'stub/pace.c', 'cache/dentries.c',
                    'loan/pipe.c', 'core/iovec.c', 'move/postcopy.c', 'move/precopy.c', 'move/prepare.c', 'task/procfs.c', 'time/raw_clock.c', 'cache/refusals.c', 'core/registers.c', 'memory/semaphores.c', 'core/stats.c', 'loan/signals.c', 'signal/signals.c', 'time/sleeps.c', 'core/spins.c',
                    'move/start.c', 'step.c', 'task/stops.c', 'core/affinity.c', 'core/threads.c', 'task/fork_lock.c', 'memory/dedup.c', 'memory/unmapped.c', 'stub/windows.c', 'task/preexec.c',
                    'task/preexec_calls.c', 'cache/zone.c',
                    'x86_64/action_code.S'),
  'deps' : [image_dep, syscalls_dep, link_dep],
  'link_args' : ['-Wl,-z,now']}} # all its functions are found once, by the zygote
