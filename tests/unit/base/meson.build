foreach name : ['values', 'cgroup', 'cpu_features', 'cpu_numbers', 'file', 'loop', 'say', 'sock', 'text']
  test('base-' + name,
    executable('test-base-' + name, 'test_' + name + '.c', dependencies : [base_dep, cmocka_dep]), suite : 'unit', timeout : 60)
endforeach
test('base-quota',
  executable('test-base-quota', 'test_quota.c', dependencies : [base_dep, cmocka_dep],
    link_args : ['-Wl,--wrap=syscall,--wrap=ioctl,--wrap=fstatfs64,--wrap=file_read_small']), suite : 'unit', timeout : 60)
