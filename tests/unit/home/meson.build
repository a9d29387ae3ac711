# The shepherd is a program; its files are tested one at a time, with the test in the place of the others.
foreach t, others : {'end' : [], 'link' : files('../../../src/home/move/freeze_guest.c'), 'step' : []}
  test('home-' + t, executable('test_home_' + t, 'test_' + t + '.c', '../../../src/home' / t + '.c', others,
    dependencies : [image_dep, syscalls_dep, cmocka_dep]),
    suite : 'unit', timeout : 30)
endforeach
# It includes the file; what it does not call, the linker drops.
test('home-mailbox', executable('test_home_mailbox', 'test_mailbox.c', '../../../src/home/x86_64/mailbox_code.S',
  c_args : '-ffunction-sections', link_args : '-Wl,--gc-sections', dependencies : [base_dep, wire_dep, syscalls_dep, cmocka_dep]),
  suite : 'unit', timeout : 30)
