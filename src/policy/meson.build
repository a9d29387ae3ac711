# Pure: no dependency but the headers of base (tests/unit/policy/test_pure.py holds this).
policy_lib = static_library('policy', files('admit.c', 'decide.c', 'economic.c', 'exchange.c', 'formulas.c', 'gossip.c', 'judge.c',
  'load.c', 'moves.c', 'nodes.c', 'params.c', 'policy.c', 'prices.c', 'processes.c', 'record.c', 'table.c', 'why.c'))
policy_dep = declare_dependency(link_with : policy_lib)
