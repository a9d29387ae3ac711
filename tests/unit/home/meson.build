# The shepherd is a program; its files are tested one at a time, with the test in the place of the others.
home = '../../../src/home'
foreach t, sources : {'end' : [home / 'end.c', home / 'core/fate.c'],
    'link' : [home / 'transport/link.c', home / 'host/messages.c', home / 'move/freeze_guest.c', home / 'core/fate.c'],
    'step' : [home / 'step.c', home / 'core/home_request.c'],
    'schedule' : [home / 'checkpoint/schedule.c']}
  test('home-' + t, executable('test_home_' + t, 'test_' + t + '.c', sources,
    dependencies : [image_dep, syscalls_dep, cmocka_dep]),
    suite : 'unit', timeout : 30)
endforeach
# It includes the file; what it does not call, the linker drops.
test('home-mailbox', executable('test_home_mailbox', 'test_mailbox.c', home / 'core/mailbox.c',
  '../../../src/home/core/x86_64/mailbox_code.S', home / 'core/x86_64/mailbox_regs.c',
  c_args : '-ffunction-sections', link_args : '-Wl,--gc-sections', dependencies : [base_dep, wire_dep, syscalls_dep, cmocka_dep]),
  suite : 'unit', timeout : 30)
