# Kinds of tests; each folder is taken when it has a meson.build. Many unit tests and fuzz targets are about machine code.
foreach d : machine_code ? ['lib', 'lint', 'unit', 'programs', 'cluster', 'fuzz'] : ['lib', 'programs']
  if fs.is_file(d / 'meson.build')
    subdir(d)
  endif
endforeach
