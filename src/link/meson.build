link_lib = static_library('link', files('again.c', 'checksum.c', 'compress.c', 'depth.c', 'dial.c', 'disk_file.c', 'file.c', 'keys.c', 'keys_files.c', 'keys_trial.c', 'link.c',
  'outside_key.c', 'removed.c', 'path.c', 'receive.c', 'send.c', 'socket_bio.c', 'speed.c', 'tls.c', 'token_text.c', 'worth.c'),
  dependencies : [base_dep, wire_dep, openssl_dep, zstd_dep])
link_dep = declare_dependency(link_with : link_lib, dependencies : [base_dep, wire_dep])
