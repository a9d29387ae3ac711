programs += {'godwit-shepherd' : {
  'sources' : files('actions.c', 'alone.c', 'buffers.c', 'calls.c', 'coarse.c', 'comehome.c', 'cpu_faults.c', 'deputy.c', 'devices.c', 'direct.c', 'direct_look.c', 'end.c',
                    'exec.c', 'far_writes.c', 'file_pages.c', 'file_reads.c', 'file_scans.c', 'file_systems.c', 'file_writes.c', 'files.c',
                    'follow.c', 'fork.c', 'freeze.c', 'freeze_guest.c',
                    'heartbeat.c', 'ignored_signals.c', 'jobctl.c', 'late_errors.c', 'leases.c', 'leave.c', 'limit.c', 'link.c',
                    'long_calls.c', 'look.c', 'mailbox.c', 'main.c', 'map.c', 'mappings.c', 'maxrss.c', 'names.c', 'next_host.c', 'nscd.c', 'orders.c', 'others.c', 'owed.c', 'owners.c',
                    'partial_io.c', 'paths.c', 'per_cpu.c', 'pipe_ends.c', 'pipe_reads.c', 'pipe_writes.c', 'postcopy.c', 'precopy.c', 'procfs.c', 'relay.c',
                    'rest.c', 'restart.c', 'retry.c', 'room.c', 'semaphores.c', 'served.c', 'sharers.c', 'signal_loan.c', 'signals.c', 'step.c', 'task_state.c', 'tell.c', 'temporary.c',
                    'terminal.c', 'threads.c', 'timed_write.c', 'twins.c', 'unmapped.c', 'waiters.c', 'x86_64/mailbox_code.S', 'young.c'),
  'deps' : [image_dep, syscalls_dep, link_dep, capng_dep],
  'link_args' : ['-Wl,-z,now']}} # all its functions are found once, by the zygote
