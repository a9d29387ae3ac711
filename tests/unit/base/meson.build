foreach name : ['values', 'cgroup', 'file', 'loop', 'say', 'sock']
  test('base-' + name,
    executable('test-base-' + name, 'test_' + name + '.c', dependencies : [base_dep, cmocka_dep]), suite : 'unit', timeout : 60)
endforeach
