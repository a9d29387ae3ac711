foreach name : ['values', 'cgroup', 'cpu_features', 'cpu_numbers', 'file', 'loop', 'say', 'sock']
  test('base-' + name,
    executable('test-base-' + name, 'test_' + name + '.c', dependencies : [base_dep, cmocka_dep]), suite : 'unit', timeout : 60)
endforeach
