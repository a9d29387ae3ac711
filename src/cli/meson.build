cli_sources = files(
  'complete.c', 'help.c', 'parse.c', 'sim.c', 'verbs.c',
  'admin/clients.c', 'admin/doctor.c', 'admin/doctor_units.c', 'admin/enrol.c', 'admin/init.c', 'admin/join.c', 'admin/leave.c',
    'admin/left.c', 'admin/node.c', 'admin/renew_key.c', 'admin/token.c',
  'core/arguments.c', 'core/cli.c', 'core/client.c', 'core/events.c', 'core/feed.c', 'core/out.c', 'core/reason.c', 'core/signal_process.c',
    'core/trace_watch.c',
  'exec/broker.c', 'exec/exec.c', 'exec/local.c', 'exec/signals.c', 'exec/streams.c',
  'make/commands.c', 'make/jobs.c', 'make/make.c', 'make/messages.c', 'make/nodes.c', 'make/pid.c', 'make/progress.c', 'make/recipe.c',
    'make/recipe_cc.c', 'make/recipe_failed.c', 'make/recipe_held.c', 'make/recipes.c', 'make/report.c', 'make/rule.c', 'make/stays.c', 'make/tool.c',
  'process/adopt.c', 'process/attend.c', 'process/auto.c', 'process/checkpoint.c', 'process/cut_output.c', 'process/inherited.c', 'process/log.c',
    'process/metrics.c', 'process/migrate.c', 'process/mpi_settings.c', 'process/nodes.c', 'process/nproc.c', 'process/pin.c', 'process/ps.c', 'process/report.c',
    'process/own_files.c', 'process/retry.c', 'process/run.c', 'process/run_environment.c', 'process/run_mpi.c', 'process/run_turn.c', 'process/status.c', 'process/trace.c',
    'process/variables.c', 'process/where.c', 'process/why.c', 'process/writers.c',
  'sandbox/down.c', 'sandbox/fault.c', 'sandbox/init.c', 'sandbox/on.c', 'sandbox/status.c', 'sandbox/up.c',
  'top/draw.c', 'top/gauges.c', 'top/hour.c', 'top/keys.c', 'top/nodes.c', 'top/orders.c', 'top/pen.c', 'top/plain.c', 'top/print.c',
    'top/processes.c', 'top/requests.c', 'top/rows.c', 'top/texts.c', 'top/top.c',
  'web/access.c', 'web/web.c',
)
m_dep = cc.find_library('m', required : false)
curses_dep = dependency('ncursesw', static : get_option('b_sanitize') == 'none')
cli_lib = static_library('cli', cli_sources,
  include_directories : src_inc, dependencies : [base_dep, http_dep, exec_dep, cli_jansson_dep, curses_dep, m_dep, sim_dep, sandbox_dep])
cli_dep = declare_dependency(link_with : cli_lib, include_directories : src_inc, dependencies : [base_dep, http_dep, exec_dep, cli_jansson_dep, curses_dep, m_dep, sim_dep, sandbox_dep])
# Linked statically it starts in two thirds of the time: much of what `godwit exec` takes, docs/measurements.md.
static_pie = get_option('b_sanitize') == 'none' and cc.links('int main(void) { return 0; }',
  args : ['-fPIE', '-static-pie'], dependencies : [cli_jansson_dep, curses_dep], name : 'static-pie') ? ['-static-pie'] : []
programs += {'godwit': {'sources': files('main.c'), 'deps': [cli_dep], 'link_args' : static_pie}}

# What must agree with the table of verbs, or with the settings in docs/godwit.conf, is made from it.
cli_generate = executable('cli-generate', 'generate.c', dependencies : cli_dep)
man_dir = meson.project_source_root() / 'docs' / 'man'
scdoc = find_program('scdoc', required : false)
cli_man = []
foreach page : ['godwit.1', 'godwit-client.1', 'godwit.conf.5', 'godwitd.8', 'godwit-launcher.8']
  section = page.split('.')[-1]
  scd = custom_target(page + '.scd', input : [man_dir / page + '.scd', meson.project_source_root() / 'docs' / 'godwit.conf'], output : page + '.scd',
    command : [cli_generate, '@INPUT@'], capture : true)
  cli_man += scd
  if scdoc.found()
    custom_target(page, input : scd, output : page, command : scdoc, feed : true, capture : true,
      build_by_default : true, install : true, install_dir : get_option('mandir') / 'man' + section)
  endif
endforeach
