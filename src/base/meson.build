base_lib = static_library('base', files('btrfs.c', 'buf.c', 'cgroup.c', 'clock.c', 'confinement.c', 'cpu_features.c', 'cpu_numbers.c', 'env.c', 'err.c', 'family_mark.c', 'fault.c', 'file.c', 'freezer.c', 'helper_program.c', 'leases.c', 'log.c', 'loop.c', 'oom.c', 'output.c', 'prompt.c', 'quota.c', 'readers.c', 'rlimits.c', 'say.c', 'settle.c', 'size.c', 'sock.c', 'sock_diag.c', 'sock_tcp.c', 'system_account.c', 'text.c', 'threads.c', 'unfinished.c', 'zygote.c',
  arch / 'counter.c', arch / 'cpu_features.c'),
  c_args : ['-DTO_HELPERS="/' + to_helpers + '"', '-DTO_PROGRAMS="/' + to_programs + '"'])
base_dep = declare_dependency(link_with : base_lib, include_directories : src_inc)
# Apart from the library, so that only the programs that check accounts load PAM.
account_dep = declare_dependency(link_with : static_library('account', 'account.c', dependencies : [base_dep, pam_dep]), dependencies : [base_dep, pam_dep])
