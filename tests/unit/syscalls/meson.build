foreach name : ['calls', 'filter', 'malformed', 'question', 'table']
  test('syscalls-' + name,
    executable('test-syscalls-' + name, 'test_' + name + '.c', 'harness.c', dependencies : [syscalls_dep, cmocka_dep]),
    suite : 'unit', timeout : 60)
endforeach
syscalls_source = meson.project_source_root() / 'src' / 'syscalls'
test('syscalls-generate', python, suite : 'unit',
  args : [files('test_generate.py'), syscalls_source / 'generate.py', syscalls_source / 'syscalls.tbl',
    meson.project_source_root() / 'docs' / 'system-calls.md'])
