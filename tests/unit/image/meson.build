foreach name : ['access', 'build', 'forecast', 'guards', 'inspect', 'detour', 'maps', 'missing', 'vdso', 'cpu', 'tracee', 'twin', 'view', 'watchers']
  test('image-' + name, executable('test_image_' + name, 'test_' + name + '.c', dependencies : [image_dep, cmocka_dep]),
    suite : 'unit', timeout : name == 'detour' ? 120 : 30)
endforeach
