scenarios = []
foreach name : ['ages', 'arrivals', 'burst', 'busy', 'compare', 'crowd', 'failures', 'fair', 'many-nodes', 'members', 'memory', 'mixed', 'quiet']
  scenarios += files('../../../docs/scenarios/@0@.sim'.format(name))
endforeach
foreach name : ['scenario', 'model', 'planner', 'run']
  test('sim-' + name,
    executable('test-sim-' + name, 'test_' + name + '.c', include_directories : src_inc, dependencies : [sim_dep, cmocka_dep]),
    suite : 'unit', timeout : 300, args : name == 'run' ? scenarios : [])
endforeach
test('sim-replay',
  executable('test-sim-replay', 'test_replay.c', include_directories : src_inc, dependencies : [sim_dep, cmocka_dep]),
  suite : 'unit', timeout : 120, args : files('recordings/n1.rec', 'recordings/n2.rec', 'recordings/n3.rec'))
test('sim-docs', python, suite : 'unit', args : [files('test_docs.py'), meson.project_source_root()])
