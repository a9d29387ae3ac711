foreach name : ['again', 'compress', 'handshake', 'frames', 'keys', 'speed', 'worth']
  test('link-' + name,
    executable('test-link-' + name, 'test_' + name + '.c', 'pair.c', dependencies : [link_dep, cmocka_dep, openssl_dep, zstd_dep]),
    suite : 'unit', timeout : 120)
endforeach
