# Pure: no dependency but the headers of base (tests/unit/policy/test_pure.py holds this).
policy_lib = static_library('policy', files('admit.c', 'checkpoints.c', 'decide.c', 'economic.c', 'exchange.c', 'formulas.c', 'gossip.c',
  'grants.c', 'host_memory.c', 'jobs.c', 'judge.c', 'launch.c', 'ledger.c', 'load.c', 'locality.c', 'moves.c', 'nodes.c', 'params.c', 'plan.c', 'policy.c',
  'prices.c', 'processes.c', 'programs.c', 'queue.c', 'recalls.c', 'record.c', 'relief.c', 'stays.c', 'table.c', 'tasks.c', 'why.c'))
policy_dep = declare_dependency(link_with : policy_lib)
