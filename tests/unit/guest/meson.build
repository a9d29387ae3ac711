# The agent is a program; its files are tested one at a time, with the test in the place of the others.
test('guest-clock', executable('test_guest_clock', 'test_clock.c', '../../../src/guest/time/clock.c', dependencies : [image_dep, syscalls_dep, cmocka_dep]),
  suite : 'unit', timeout : 30)
test('guest-waits', executable('test_guest_waits', 'test_waits.c', '../../../src/guest/time/futex_timeout.c', dependencies : [image_dep, syscalls_dep, cmocka_dep]),
  suite : 'unit', timeout : 30)
test('guest-link', executable('test_guest_link', 'test_link.c', '../../../src/guest/core/link.c', '../../../src/guest/step.c',
  '../../../src/guest/messages.c', '../../../src/guest/core/epoch.c',
  dependencies : [image_dep, syscalls_dep, cmocka_dep]), suite : 'unit', timeout : 30)
test('guest-cache', executable('test_guest_cache', 'test_cache.c', '../../../src/guest/loan/blocks.c', dependencies : [base_dep, cmocka_dep]), suite : 'unit', timeout : 30)
test('guest-streams', executable('test_guest_streams', 'test_streams.c', '../../../src/guest/core/affinity.c', '../../../src/guest/stub/pace.c',
  dependencies : [image_dep, syscalls_dep, cmocka_dep]), suite : 'unit', timeout : 30)
test('guest-epoch', executable('test_guest_epoch', 'test_epoch.c', '../../../src/guest/core/epoch.c', include_directories : src_inc,
  dependencies : [base_dep, cmocka_dep]), suite : 'unit')
test('guest-loans', executable('test_guest_loans', 'test_loans.c', '../../../src/guest/loan/events.c', include_directories : src_inc,
  dependencies : [wire_dep, syscalls_dep, cmocka_dep]), suite : 'unit')
