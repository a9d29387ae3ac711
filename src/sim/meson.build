# The simulator; godwit sim is its only user besides its tests.
sim_m_dep = cc.find_library('m', required : false)
sim_lib = static_library('sim', files('compare.c', 'daemon.c', 'home.c', 'host.c', 'jobs.c', 'luck.c', 'machine.c', 'messages.c', 'notices.c', 'place.c',
  'plot.c', 'queue.c', 'replay.c', 'report.c', 'result.c', 'run.c', 'scenario.c'),
  include_directories : src_inc, dependencies : [base_dep, policy_dep, sim_m_dep])
sim_dep = declare_dependency(link_with : sim_lib, include_directories : src_inc, dependencies : [base_dep, policy_dep, sim_m_dep])
