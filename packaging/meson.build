# What systemd is told, with the paths of this prefix; godwit.conf for the administrator.
prefix = get_option('prefix')
units = configuration_data({
  'bindir' : prefix / get_option('bindir'),
  'sbindir' : prefix / get_option('sbindir'),
  'datadir' : prefix / get_option('datadir'),
  'helpers' : prefix / helpers_dir,
})
foreach name : ['godwitd', 'godwit-launcher', 'godwit-guests', 'godwit-helpers', 'godwit-evacuate', 'godwit-sleep']
  configure_file(input : 'systemd/@0@.service.in'.format(name), output : name + '.service', configuration : units,
    install : true, install_dir : 'lib/systemd/system')
endforeach
configure_file(input : 'finish-install.in', output : 'finish-install', configuration : units, install : true,
  install_mode : 'rwxr-xr-x', install_dir : helpers_dir)
install_data('upgrade', install_mode : 'rwxr-xr-x', install_dir : helpers_dir)
install_data('systemd/sysusers.conf', rename : 'godwit.conf', install_dir : 'lib/sysusers.d')
install_data('systemd/tmpfiles.conf', rename : 'godwit.conf', install_dir : 'lib/tmpfiles.d')
meson.add_install_script('install-config', meson.project_source_root() / 'docs' / 'godwit.conf')
# godwit enrol sends this copy to other machines, because the one in /etc may have been edited.
install_data('../docs/godwit.conf', install_dir : get_option('datadir') / 'godwit' / 'defaults')
# Sessions of users: session-N.scope, user@N.service. And tunnels, over which nodes may talk.
foreach unit : ['session-.scope', 'user@.service', 'wg-quick@.service', 'openvpn@.service', 'openvpn-client@.service',
                'openvpn-server@.service', 'tailscaled.service']
  install_data('systemd/stop-late.conf', rename : 'godwit.conf', install_dir : 'lib/systemd/system' / unit + '.d')
endforeach
foreach file, place : {'godwit.bash': 'bash-completion/completions/godwit', '_godwit': 'zsh/site-functions/_godwit', 'godwit.fish': 'fish/vendor_completions.d/godwit.fish'}
  install_data('completion' / file, rename : fs.name(place), install_dir : get_option('datadir') / fs.parent(place))
endforeach
# The pages that help and messages refer to.
doc_dir = get_option('datadir') / 'doc' / 'godwit'
install_data('../README.md', '../SECURITY.md', install_dir : doc_dir)
install_subdir('../docs', install_dir : doc_dir, exclude_directories : ['man'])
foreach helper : scdoc.found() ? ['shepherd', 'agent', 'execd', 'executor', 'files', 'gate', 'watcher', 'opener', 'hook'] : []
  install_symlink('godwit-@0@.8'.format(helper), pointing_to : 'godwit-launcher.8', install_dir : get_option('mandir') / 'man8')
endforeach
foreach part : scdoc.found() ? ['keys', 'courier', 'metrics'] : []
  install_symlink('godwit-@0@.8'.format(part), pointing_to : 'godwitd.8', install_dir : get_option('mandir') / 'man8')
endforeach
if scdoc.found()
  install_symlink('godwit-enrol.1', pointing_to : 'godwit.1', install_dir : get_option('mandir') / 'man1')
endif
install_symlink('godwit-sleep.service', pointing_to : '../godwit-sleep.service',
  install_dir : 'lib/systemd/system' / 'sleep.target.wants')
# NetworkManager looks only here; in pre-down.d it waits for what it calls.
dispatcher = (prefix == '/usr' ? '/usr/lib' : '/etc') / 'NetworkManager' / 'dispatcher.d'
configure_file(input : 'networkmanager.in', output : 'godwit', configuration : units, install : true, install_mode : 'rwxr-xr-x',
  install_dir : dispatcher)
install_symlink('godwit', pointing_to : '../godwit', install_dir : dispatcher / 'pre-down.d')
