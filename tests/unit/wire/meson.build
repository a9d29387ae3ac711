wire_samples = custom_target('wire-samples',
  input : ['../../../src/wire/generate.py', '../../../src/wire/messages.def'],
  output : 'wire_samples.h',
  command : [python, '@INPUT0@', '@INPUT1@', '--samples', '@OUTPUT@'])
test('wire-messages',
  executable('test-wire-messages', 'test_messages.c', wire_samples, dependencies : [wire_dep, cmocka_dep]),
  suite : 'unit', timeout : 120)
test('wire-frames', executable('test-wire-frames', 'test_frames.c', dependencies : [wire_dep, cmocka_dep]), suite : 'unit')
test('wire-reasons', executable('test-wire-reasons', 'test_reasons.c', dependencies : [wire_dep, cmocka_dep]), suite : 'unit')
test('wire-generate', python, suite : 'unit',
  args : [files('test_generate.py', '../../../src/wire/generate.py', '../../../src/wire/messages.def', '../../../src/wire/PROTOCOL.md')])
test('wire-direct', executable('test-wire-direct', 'test_direct.c', dependencies : [wire_dep, cmocka_dep]), suite : 'unit')
test('wire-channel-room', executable('test-wire-channel-room', 'test_channel_room.c', dependencies : [wire_dep, cmocka_dep]), suite : 'unit')
