# Programs that bench/*.py drive; run-all runs everything. They are no tests: their figures depend on the machine.
executable('bench-memory', 'bench_memory.c')
executable('bench-calls', 'bench_calls.c')
executable('bench-filtered', 'bench_filtered.c')
executable('bench-spin', 'bench_spin.c')
executable('bench-echo', 'bench_echo.c', dependencies : link_dep)
executable('bench-link', 'bench_link.c', dependencies : link_dep)
executable('bench-least', 'bench_least.c', link_args : static_pie)
benchmark('policy', executable('bench-policy', 'bench_policy.c', include_directories : src_inc, dependencies : policy_dep))
