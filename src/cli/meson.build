m_dep = cc.find_library('m', required : false)
curses_dep = dependency('ncursesw', static : get_option('b_sanitize') == 'none')
web_page = []
foreach kind : ['html', 'css', 'js']
  web_page += custom_target('web_' + kind + '.c', input : ['../node/embed.py', '../web/page.' + kind], output : 'web_' + kind + '.c',
    capture : true, command : [python, '@INPUT0@', '@INPUT1@', 'web_' + kind])
endforeach
variables = custom_target('variables_built_in.c', input : ['../node/embed.py', '../../docs/variables.conf'], output : 'variables_built_in.c',
  capture : true, command : [python, '@INPUT0@', '@INPUT1@', 'variables_built_in'])
cli_lib = static_library('cli', web_page, variables, files('signal_process.c', 'web.c', 'web_judge.c'),
  files('attend.c', 'cli.c', 'client.c', 'clients.c', 'complete.c', 'doctor.c', 'doctor_units.c', 'events.c', 'exec.c', 'exec_broker.c', 'exec_signals.c', 'exec_streams.c', 'feed.c',
    'help.c', 'init.c', 'join.c', 'leave.c',
    'left.c', 'log.c', 'make.c', 'make_jobs.c', 'make_nodes.c', 'make_progress.c', 'make_recipes.c', 'make_report.c', 'make_stays.c', 'make_tool.c',
    'metrics.c', 'migrate.c', 'node.c', 'nodes.c', 'nproc.c',
    'out.c', 'parse.c', 'pin.c', 'ps.c', 'reason.c', 'recipe.c', 'recipe_cc.c', 'recipe_failed.c', 'recipe_held.c', 'recipe_shared.c', 'recipe_system.c', 'inherited.c', 'report.c', 'retry.c', 'writers.c', 'run.c', 'run_environment.c', 'sandbox_down.c', 'sandbox_fault.c', 'sandbox_init.c',
    'sandbox_on.c', 'sandbox_status.c', 'sandbox_up.c', 'sim.c', 'status.c', 'token.c', 'top.c', 'top_draw.c', 'top_hour.c',
    'top_keys.c', 'top_nodes.c', 'top_orders.c', 'top_pen.c', 'top_plain.c', 'top_print.c', 'top_processes.c', 'top_requests.c', 'top_rows.c',
    'top_texts.c', 'trace.c', 'trace_watch.c',
    'variables.c', 'verbs.c', 'where.c', 'why.c'),
  include_directories : src_inc, dependencies : [base_dep, exec_dep, cli_jansson_dep, curses_dep, m_dep, sim_dep, sandbox_dep])
cli_dep = declare_dependency(link_with : cli_lib, include_directories : src_inc, dependencies : [base_dep, exec_dep, cli_jansson_dep, curses_dep, m_dep, sim_dep, sandbox_dep])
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
