foreach t : ['answers', 'sample', 'fault', 'control', 'token', 'speed', 'usage', 'settings', 'history', 'growth', 'day', 'job']
  test('node-' + t, executable('test_node_' + t, 'test_' + t + '.c', dependencies : [node_dep, cmocka_dep]), suite : 'unit')
endforeach
test('node-page', python, suite : 'unit', args : [files('test_page.py'), meson.project_build_root() / 'src/godwitd', meson.project_source_root()])
foreach t : ['daemon', 'lives'] # with a whole daemon
  test('node-' + t, executable('test_node_' + t, 'test_' + t + '.c', dependencies : [node_dep, keys_dep, cmocka_dep], include_directories : '../..'), suite : 'unit')
endforeach
