programs += {'godwit-shepherd' : {
  'sources' : files('signal/actions.c', 'memory/exclusive_shm.c', 'core/buffers.c', 'core/calls.c', 'cache/coarse_clock.c', 'move/comehome.c', 'signal/cpu_faults.c', 'core/deputy.c', 'loan/device.c', 'loan/direct.c', 'loan/direct_check.c', 'core/end.c',
                    'task/exec.c', 'loan/far_writes.c', 'memory/file_pages.c', 'loan/read.c', 'cache/readahead.c', 'loan/file_systems.c', 'loan/write.c', 'loan/file.c',
                    'task/follow.c', 'task/fork.c', 'move/freeze.c', 'move/freeze_guest.c',
                    'core/heartbeat.c', 'signal/ignored_signals.c', 'signal/jobctl.c', 'loan/late_errors.c', 'memory/leases.c', 'move/leave.c', 'task/limit.c', 'core/link.c',
                    'loan/long_calls.c', 'cache/lookup.c', 'core/mailbox.c', 'main.c', 'memory/map.c', 'memory/mappings.c', 'task/maxrss.c', 'cache/attributes.c', 'move/next_host.c', 'memory/nscd.c', 'orders.c', 'task/remote_memory.c', 'loan/deferred.c', 'cache/idmap.c',
                    'core/partial_io.c', 'cache/dentries.c', 'move/per_cpu.c', 'loan/pipe_ends.c', 'loan/pipe_reads.c', 'loan/pipe_writes.c', 'move/postcopy.c', 'move/precopy.c', 'task/procfs.c', 'move/relay.c',
                    'move/linger.c', 'core/restart.c', 'move/retry.c', 'move/room.c', 'memory/semaphores.c', 'core/stats.c', 'loan/sharers.c', 'loan/signals.c', 'signal/signals.c', 'step.c', 'task/task_state.c', 'core/tty_notice.c', 'loan/temporary.c',
                    'loan/terminal.c', 'task/threads.c', 'core/timed_write.c', 'memory/dedup.c', 'memory/unmapped.c', 'loan/idle_ancestors.c', 'x86_64/mailbox_code.S', 'task/preexec.c'),
  'deps' : [image_dep, syscalls_dep, link_dep, capng_dep],
  'link_args' : ['-Wl,-z,now']}} # all its functions are found once, by the zygote
