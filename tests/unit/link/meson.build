foreach name : ['again', 'handshake', 'frames', 'keys', 'speed']
  test('link-' + name,
    executable('test-link-' + name, 'test_' + name + '.c', 'pair.c', dependencies : [link_dep, cmocka_dep, openssl_dep]),
    suite : 'unit', timeout : 120)
endforeach
