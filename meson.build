project('godwit', 'c',
  version : '0.2.0',
  license : 'GPL-2.0-or-later',
  meson_version : '>=1.0',
  default_options : ['c_std=gnu2x', 'warning_level=2', 'buildtype=debugoptimized', 'b_pie=true'])

cc = meson.get_compiler('c')
# The sources are C23. Meson 1.0 knows that standard only by its working name, gnu2x.
oldest_compilers = {'gcc' : '16', 'clang' : '22'}
if cc.get_id() not in oldest_compilers or cc.version().version_compare('<' + oldest_compilers[cc.get_id()])
  error('Godwit needs GCC 16 or clang 22, and this is @0@ @1@. Name a newer compiler in CC; Debian 12 and 13 have the package clang-22.'.format(
    cc.get_id(), cc.version()))
endif
fs = import('fs')
python = find_program('python3')

add_project_arguments(cc.get_supported_arguments([
  '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wold-style-definition', '-Wvla', '-Wwrite-strings',
  '-Wpointer-arith', '-Wundef', '-Wformat=2', '-Wimplicit-fallthrough', '-fno-common', '-fstack-protector-strong',
  '-Wno-unused-parameter', '-Wno-format-truncation', # sentences are cut on purpose
  '-Wno-missing-field-initializers', '-Wno-sign-compare', '-ftrivial-auto-var-init=zero',
]), language : 'c')
add_project_arguments('-D_GNU_SOURCE', '-DGODWIT_VERSION="' + meson.project_version() + '"', language : 'c')
# All that depends on the processor lies in folders with its name. `portable` stands in for the shortcuts that need machine code.
arch = host_machine.cpu_family()
assert(arch in ['x86_64', 'aarch64'], 'Godwit runs on x86-64 and arm64')
machine_code = arch == 'x86_64' and get_option('machine_code')
code_folder = machine_code ? arch : 'portable'
add_project_arguments('-fsigned-char', '-DMACHINE_CODE=' + machine_code.to_int().to_string(), language : 'c')
foreach d : ['base', 'image']
  add_project_arguments('-I' + meson.current_source_dir() / 'src' / d / arch, language : 'c')
endforeach
add_project_link_arguments('-Wl,-z,relro,-z,now', language : 'c') # helpers are forked: what they call is to be found before
if get_option('developer')
  add_project_arguments('-Werror', language : 'c')
endif

# Otherwise GCC warns of what would follow a null pointer that the sanitizer has reported.
if cc.get_id() == 'gcc' and get_option('b_sanitize').contains('undefined')
  add_project_arguments('-fno-sanitize-recover=undefined', language : 'c')
endif

if get_option('fuzz')
  add_project_arguments('-fsanitize=fuzzer-no-link', language : 'c')
endif

openssl_dep = dependency('openssl', version : '>=3.0')
zstd_dep = dependency('libzstd')
jansson_dep = dependency('jansson')
capng_dep = dependency('libcap-ng')
seccomp_dep = dependency('libseccomp', version : '>=2.5.2')
inih_dep = dependency('inih')
pam_dep = dependency('pam')
# Linked in, as releases of one distribution have it under different names.
fuse_dep = dependency('fuse3', version : '>=3.10', static : get_option('b_sanitize') == 'none')
cmocka_dep = dependency('cmocka', required : get_option('tests') == 'true')

subdir('src')
subdir('packaging')
if cmocka_dep.found() and get_option('tests') != 'false'
  foreach d : machine_code ? ['tests', 'bench'] : ['tests']
    if fs.is_file(d / 'meson.build')
      subdir(d)
    endif
  endforeach
endif
