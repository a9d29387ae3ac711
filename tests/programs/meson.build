# SPDX-License-Identifier: GPL-2.0-or-later
# One promise each. They are linked against nothing of Godwit: they do not know that they are moved.
# Nor do sanitizers watch them: it is what moves them that a build with sanitizers is about.
promise_args = ['-fno-builtin-malloc', '-Wno-infinite-recursion', '-Wno-write-strings', '-fno-sanitize=all']
promise = static_library('promise', 'promise.c', c_args : ['-fno-sanitize=all'])
portable = [
  'altstack', 'barriers', 'cancel', 'clock', 'cpu', 'cputime',
  'deadlines', 'edge-addresses', 'edge-large', 'edge-nothing', 'edge-page-ends', 'edge-partly', 'edge-protected', 'edge-wide-arguments', 'ends',
  'epoll-time', 'events', 'exec-clock', 'execs', 'file-access', 'file-advice', 'file-allocate', 'file-append', 'file-attributes',
  'file-beside', 'file-copy-range', 'file-small-calls', 'file-create', 'file-cwd', 'file-descriptors', 'file-devices', 'file-direct',
  'file-directories', 'file-errors', 'file-flags', 'file-flock', 'file-handles',
  'file-holes', 'file-ioctls', 'file-lease', 'file-length', 'file-limits', 'file-links', 'file-locks',
  'file-memfd', 'file-modes', 'file-nameless', 'file-newer-calls', 'file-notify', 'file-ofd-locks',
  'file-openat2', 'file-owners', 'file-path-only', 'file-positions', 'file-rename',
  'file-root', 'file-sendfile', 'file-splice', 'file-statx', 'file-stdio', 'file-symlinks', 'file-sync',
  'file-umask', 'file-vectors', 'files', 'forks', 'futex-bits', 'futex-newer',
  'futex-waits', 'heard', 'id-affinity', 'id-capabilities', 'id-groups', 'id-host', 'id-limits', 'id-name',
  'id-personality', 'id-policy', 'id-process-control', 'id-random', 'id-scheduler', 'id-users',
  'identity', 'interrupted', 'ipc-messages', 'ipc-named-semaphores', 'ipc-queues', 'ipc-semaphores', 'ipc-shared-memory', 'jobs', 'jumps',
  'main-leaves', 'mapped', 'mapped-ends', 'mapped-signals', 'masks', 'memory', 'memory-alone', 'memory-anonymous',
  'memory-advice', 'memory-big', 'memory-brk', 'memory-code', 'memory-file-alone', 'memory-file-private', 'memory-file-read', 'memory-file-shared',
  'memory-file-synced', 'memory-fixed', 'memory-given-back', 'memory-guarded', 'memory-guards', 'memory-heap', 'memory-limited', 'memory-locked',
  'memory-named', 'memory-news', 'memory-own', 'memory-policy',
  'memory-protect', 'memory-random', 'memory-remap', 'memory-resized', 'memory-sparse', 'memory-unmapped', 'mutexes', 'pipe-broken',
  'pipe-chain', 'pipe-ends', 'pipe-named', 'pipe-nonblocking', 'pipe-packets', 'pipe-read-waits', 'pipe-size',
  'pipe-tee', 'pipe-vmsplice', 'pipe-write-waits', 'pipes', 'proc-arguments', 'proc-links', 'proc-maps',
  'proc-status', 'proc-tasks', 'proc-threads', 'process-clone', 'process-death-signal', 'process-environment',
  'process-exec-bounds', 'process-exec-dies', 'process-exec-errors', 'process-exec-kept', 'process-exec-large',
  'process-exec-script', 'process-exec-set-user', 'process-exec-signals', 'process-exit-codes',
  'process-exit-handlers', 'process-filter', 'process-fork', 'process-groups', 'process-killed', 'process-no-hang',
  'process-orphans', 'process-pidfd', 'process-sessions', 'process-shell', 'process-spawn',
  'process-tree', 'process-vfork', 'process-vfork-actions', 'process-vfork-orphan',
  'process-vfork-orphans', 'process-wait', 'process-waitid', 'process-young', 'process-zombies', 'queue', 'reader',
  'robust', 'segments', 'shifts', 'signal-actions-asked', 'signal-alternate-stack', 'signal-asked', 'signal-changed-often', 'signal-child', 'signal-deadly-faults',
  'signal-deferred', 'signal-ends-in-handler', 'signal-fault-address', 'signal-first', 'signal-flood', 'signal-flood-ignored', 'signal-fork-in-handler',
  'signal-futexes', 'signal-group', 'signal-ignored', 'signal-ignored-then', 'signal-in-clock', 'signal-info', 'signal-io', 'signal-jump',
  'signal-mask-inherited', 'signal-nested', 'signal-nodefer', 'signal-owner', 'signal-pending', 'signal-pestered', 'signal-queued',
  'signal-reset', 'signal-restarts', 'signal-self', 'signal-stop', 'signal-stop-calls', 'signal-stop-undone',
  'signal-stop-order', 'signal-stopped-by-child',
  'signal-suspend', 'signal-ticks', 'signal-waited', 'sleeper', 'socket-abstract',
  'socket-connecting', 'socket-control', 'socket-credentials', 'socket-datagram', 'socket-errors',
  'socket-interfaces', 'socket-many-messages', 'socket-netlink', 'socket-options', 'socket-pass-descriptors',
  'socket-peek', 'socket-seqpacket', 'socket-short-names', 'socket-shutdown', 'socket-stream', 'socket-tcp',
  'socket-timeouts', 'socket-truncated', 'socket-udp', 'socket-urgent', 'socket-v6', 'socket-waitall', 'sockets',
  'stack', 'steady', 'terminal-hangup', 'terminal-jobs', 'terminal-lines', 'terminal-settings', 'terminal-size',
  'thread-ends', 'thread-forks', 'thread-ids', 'thread-mapped', 'thread-memory-order', 'thread-naps', 'thread-pipes',
  'thread-raises', 'thread-robust-list', 'thread-seeks', 'thread-signals', 'thread-spawns', 'thread-stacks',
  'thread-tid-address', 'thread-timeouts', 'threads', 'ticks', 'time-absolute', 'time-alarm',
  'time-clocks', 'time-sleep', 'time-timers', 'time-usage', 'timers', 'tls', 'trap-barrier',
  'wait-epoll-edge', 'wait-epoll-level',
  'wait-epoll-nested', 'wait-epoll-once', 'wait-eventfd', 'wait-ignored', 'wait-inotify', 'wait-poll',
  'wait-poll-mask', 'wait-process', 'wait-select', 'wait-select-mask', 'wait-signalfd', 'wait-timeouts',
  'wait-timerfd', 'whole-counts', 'written-back'
]
# These have instructions, signal frames, calls or libraries that only one architecture has.
of_architecture = {
  'x86_64' : [
    'calls', 'cpu-avx', 'cpu-registers', 'cpu-segments', 'deadlines-real', 'file-directories-raw', 'file-older-calls', 'file-systems',
    'file-times', 'id-process', 'loads', 'places',
    'process-older-calls', 'process-tracer', 'signal-faults', 'signal-frame', 'signal-no-stack',
    'signal-no-stack-ends', 'signal-red-zone', 'signal-registers', 'signal-vectors', 'simd', 'trap-counts', 'trap-frames', 'trap-nested',
    'trap-threads', 'wait-older-calls', 'x87'],
  'aarch64' : ['aarch64/call-registers', 'aarch64/signed-pointers', 'aarch64/vdso-symbols', 'aarch64/vectors'],
}
if arch == 'aarch64'
  promise_args += '-mbranch-protection=standard'
endif
foreach p : portable + of_architecture[arch]
  executable(fs.name(p), p + '.c', link_with : promise, include_directories : arch, c_args : cc.get_supported_arguments(promise_args),
             link_args : ['-fno-sanitize=all', '-pthread'])
endforeach
executable('static', 'cpu.c', link_with : promise, c_args : '-fno-sanitize=all', link_args : ['-static', '-fno-sanitize=all'], pie : false)
if arch == 'x86_64'
  # Its first instruction is ours, so that it sees what the kernel begins a program with.
  executable('process-exec-fresh', 'process-exec-fresh.c', link_with : promise, c_args : '-fno-sanitize=all',
             link_args : ['-static', '-fno-sanitize=all', '-Wl,-e,at_entry'], pie : false)
endif
