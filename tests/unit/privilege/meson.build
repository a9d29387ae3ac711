test('own-filter', executable('test_own_filter', 'test_own_filter.c', dependencies : [privilege_dep, cmocka_dep], c_args : sanitized), suite : 'unit')
if sanitized == []
  test('own-calls', python, args : [files('test_own_calls.py'), meson.project_source_root(), meson.project_build_root() / 'src'], suite : 'unit')
endif
