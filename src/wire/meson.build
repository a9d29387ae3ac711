wire_gen = custom_target('wire-messages',
  input : ['generate.py', 'messages.def'],
  output : ['wire_gen.h', 'wire_gen.c'],
  command : [python, '@INPUT0@', '@INPUT1@', '--header', '@OUTPUT0@', '--source', '@OUTPUT1@'])
wire_inc = include_directories('.')
wire_lib = static_library('wire', 'channel.c', 'direct.c', 'loan_messages.c', 'loan_table.c', 'reasons.c', 'ticket.c', 'wire.c', wire_gen, include_directories : wire_inc, dependencies : base_dep)
# wire_gen[0] as a source: whoever includes wire.h is compiled after the header is there.
wire_dep = declare_dependency(link_with : wire_lib, sources : wire_gen[0], include_directories : wire_inc, dependencies : base_dep)
