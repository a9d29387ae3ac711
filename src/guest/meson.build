guest_sources = files(
  'dispatch.c', 'main.c', 'messages.c', 'orders.c', 'step.c',
  'cache/answers.c', 'cache/attributes.c', 'cache/cache.c', 'cache/dentries.c', 'cache/epoch.c',
  'core/affinity.c', 'core/answer.c', 'core/forward.c', 'core/heartbeat.c', 'core/iovec.c', 'core/link.c', 'core/memory.c',
    'core/registers.c', 'core/spins.c', 'core/stats.c', 'core/threads.c',
  'loan/blocks.c', 'loan/channel_reads.c', 'loan/channel_writes.c', 'loan/channels.c', 'loan/content.c', 'loan/device.c', 'loan/direct.c',
    'loan/direct_calls.c', 'loan/direct_offers.c', 'loan/direct_short.c', 'loan/entries.c', 'loan/events.c', 'loan/file.c', 'loan/flags.c',
    'loan/held.c', 'loan/loans.c', 'loan/long_calls.c', 'loan/opener.c', 'loan/position.c', 'loan/read.c', 'loan/readahead.c',
    'loan/revalidate.c', 'loan/short_cuts.c', 'loan/signals.c', 'loan/term.c', 'loan/wait_lists.c', 'loan/waits.c', 'loan/watches.c',
    'loan/write.c',
  'memory/absent_pages.c', 'memory/allocations.c', 'memory/dedup.c', 'memory/exclusive_shm.c', 'memory/file_pages.c', 'memory/huge_pages.c',
    'memory/map.c', 'memory/mappings.c', 'memory/shared_objects.c', 'memory/unmapped.c',
  'move/arrive.c', 'move/binding.c', 'move/fence.c', 'move/leave.c', 'move/look_ahead.c', 'move/postcopy.c', 'move/precopy.c',
    'move/prepare.c', 'move/spill.c', 'move/start.c',
  'signal/actions.c', 'signal/cpu_faults.c', 'signal/jobctl.c', 'signal/mask.c', 'signal/signals.c',
  'stub/detours.c', 'stub/footprint.c', 'stub/pace.c', 'stub/windows.c',
  'task/abilities.c', 'task/barriers.c', 'task/cpu_hiding.c', 'task/family.c', 'task/fork.c', 'task/fork_lock.c', 'task/nice.c',
    'task/preexec.c', 'task/preexec_calls.c', 'task/procfs.c', 'task/stops.c', 'task/suspend.c',
  'time/clock.c', 'time/cputime.c', 'time/futex_realtime.c', 'time/futex_restart.c', 'time/futex_timeout.c', 'time/sleeps.c',
)
programs += {'godwit-agent' : {
  'sources' : guest_sources,
  'deps' : [image_dep, syscalls_dep, link_dep],
  'link_args' : ['-Wl,-z,now']}} # all its functions are found once, by the zygote
