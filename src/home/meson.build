home_sources = files(
  'dispatch.c', 'main.c', 'messages.c', 'orders.c', 'step.c',
  'cache/answers.c', 'cache/attributes.c', 'cache/cache.c', 'cache/dentries.c',
  'core/buffers.c', 'core/calls.c', 'core/deputy.c', 'core/end.c', 'core/heartbeat.c', 'core/idmap.c', 'core/link.c', 'core/lookup.c',
    'core/mailbox.c', 'core/partial_io.c', 'core/restart.c', 'core/stats.c', 'core/timed_write.c', 'core/tty_notice.c',
  'loan/channel_offers.c', 'loan/channel_reads.c', 'loan/channel_writes.c', 'loan/channels.c', 'loan/deferred.c', 'loan/descriptors.c',
    'loan/device.c', 'loan/direct.c', 'loan/direct_check.c', 'loan/far_writes.c', 'loan/file.c', 'loan/file_systems.c',
    'loan/idle_ancestors.c', 'loan/late_errors.c', 'loan/loans.c', 'loan/long_calls.c', 'loan/peers.c', 'loan/read.c', 'loan/readahead.c',
    'loan/sharers.c', 'loan/short_cuts.c', 'loan/signals.c', 'loan/stirs.c', 'loan/stream.c', 'loan/temporary.c', 'loan/watches.c',
    'loan/write.c',
  'memory/dedup.c', 'memory/exclusive_shm.c', 'memory/file_pages.c', 'memory/leases.c', 'memory/map.c', 'memory/mappings.c',
    'memory/nscd.c', 'memory/shared_objects.c', 'memory/unmapped.c',
  'move/comehome.c', 'move/freeze.c', 'move/freeze_guest.c', 'move/leave.c', 'move/linger.c', 'move/next_host.c', 'move/per_cpu.c',
    'move/postcopy.c', 'move/precopy.c', 'move/relay.c', 'move/retry.c', 'move/room.c',
  'signal/actions.c', 'signal/cpu_faults.c', 'signal/ignored_signals.c', 'signal/jobctl.c', 'signal/signals.c',
  'task/exec.c', 'task/follow.c', 'task/fork.c', 'task/limit.c', 'task/maxrss.c', 'task/preexec.c', 'task/procfs.c', 'task/remote_memory.c',
    'task/task_state.c', 'task/threads.c',
  'time/coarse_clock.c',
  'x86_64/mailbox_code.S',
)
programs += {'godwit-shepherd' : {
  'sources' : home_sources,
  'deps' : [image_dep, syscalls_dep, link_dep, capng_dep],
  'link_args' : ['-Wl,-z,now']}} # all its functions are found once, by the zygote
