foreach name : ['balance', 'calls', 'economic', 'exchange', 'formulas', 'gossip', 'host_memory', 'liars', 'loading', 'members', 'memory', 'placement', 'prices', 'queue', 'robust', 'rules', 'stays']
  test('policy-' + name,
    executable('test-policy-' + name, 'test_' + name + '.c', 'cluster.c', 'net.c', include_directories : src_inc,
      dependencies : [policy_dep, cmocka_dep, meson.get_compiler('c').find_library('m')]),
    suite : 'unit', timeout : 240)
endforeach
executable('policy-figures', 'figures.c', 'net.c', include_directories : src_inc,
  dependencies : [policy_dep, cmocka_dep])
test('policy-pure', python, suite : 'unit', args : [files('test_pure.py'), policy_lib])
test('policy-docs', python, suite : 'unit', args : [files('test_docs.py'), meson.project_source_root()])
