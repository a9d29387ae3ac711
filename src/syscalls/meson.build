syscalls_c = custom_target('syscalls-table',
  input : ['generate.py', 'syscalls.tbl'],
  output : 'syscalls_table.c',
  command : [python, '@INPUT0@', '@INPUT1@', '--c', '@OUTPUT@', arch])
call_numbers_h = custom_target('call-numbers',
  input : ['generate.py', 'syscalls.tbl'],
  output : 'call_numbers.h',
  command : [python, '@INPUT0@', '@INPUT1@', '--header', '@OUTPUT@', arch])
syscalls_lib = static_library('syscalls', syscalls_c, call_numbers_h,
  'covered.c', 'decode.c', 'exchange.c', 'filter.c', 'lookup.c', 'question.c', 'request.c', 'rest.c', 'segment.c', 'symbols.c',
  include_directories : [src_inc, include_directories('.')],
  dependencies : base_dep)
syscalls_dep = declare_dependency(link_with : syscalls_lib, sources : call_numbers_h, include_directories : [src_inc, include_directories('.')],
  dependencies : base_dep)
