serve_lib = static_library('serve', files('leader.c', 'locks.c', 'reserve.c', 'running.c', 'serve.c', 'serve_files.c', 'serve_leases.c', 'serve_names.c',
    'serve_numbers.c', 'serve_placeholders.c', 'serve_tree.c', 'serve_watch.c', 'wal.c'),
  dependencies : [base_dep, wire_dep], include_directories : src_inc)
serve_dep = declare_dependency(link_with : serve_lib, include_directories : src_inc)
programs += {'godwit-files': {'sources': files('ask.c', 'attributes.c', 'call.c', 'caller.c', 'closes.c', 'data.c', 'deferred.c', 'dir_lock.c', 'errand.c', 'holders.c', 'inodes.c', 'links.c', 'listing.c', 'locking.c',
    'loss.c', 'main.c', 'mount.c', 'names.c', 'notice.c', 'readers.c', 'recall.c', 'remote.c', 'reopen.c', 'remote_open.c', 'root.c', 'state.c', 'state_files.c', 'submounts.c', 'told.c', 'tree.c'),
  'deps': [base_dep, privilege_dep, wire_dep, link_dep, jansson_dep, fuse_dep]}}
