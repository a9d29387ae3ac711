test('exec', executable('test_exec', 'test_exec.c', dependencies : [exec_dep, cmocka_dep]), suite : 'unit')
