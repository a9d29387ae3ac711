# One folder for each folder of src, with its own meson.build; it comes in when the folder of src is there too.
foreach d : ['base', 'privilege', 'wire', 'link', 'syscalls', 'policy', 'image', 'home', 'guest', 'launch', 'node', 'cli', 'exec', 'client', 'fs', 'sim']
  if fs.is_file(d / 'meson.build') and fs.is_file('../../src' / d / 'meson.build')
    subdir(d)
  endif
endforeach
