#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 900
#
# The commands of docs/recipes.md, as they stand there: each job is in a family, goes on on a host, and leaves its output.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh" recipes.sh

home=$work/home study=$work/home/study
mkdir -p "$study"
cat >"$study/simulate" <<END
#!$python -IS
import os, sys, threading
name = sys.argv[1]
with open(name + '.new', 'w') as f: f.write(str(os.getpid()))
os.rename(name + '.new', name + '.pid')
while not os.path.exists(name + '.stop'): threading.Event().wait(0.1)
print('result of', open(name).read())
END
cat >"$study/Snakefile" <<'END'
rule all:
    input: 'a.in.out', 'b.in.out'
rule simulate:
    input: '{name}.in'
    output: '{name}.in.out'
    shell: './simulate {input} >{output}'
END
cat >"$work/notebook.py" <<'END'
import jupyter_client.manager
manager, client = jupyter_client.manager.start_new_kernel(kernel_name='godwit', startup_timeout=120)
for cell in 'import runpy, sys; sys.argv = ["", "a.in"]', 'runpy.run_path("simulate");':
    client.execute_interactive(cell, timeout=240)
manager.shutdown_kernel(now=True)
END
for name in a b; do printf '%s' $name >"$study/$name.in"; done
chmod 755 "$study/simulate"
chown -R games "$home"

recipe() { awk -v h="## $1" '/^## / { on = $0 == h } on && sub(/^    /, "")' "$lib/../../docs/recipes.md"; }
typed() { on -u games n1 env -C "$study" HOME="$home" TMPDIR="$home" TMUX_TMPDIR="$home" SHELL=/bin/bash PATH="$bin:/usr/bin:/bin" bash -c "$1" </dev/null 9>&-; }
have() { PATH=/usr/bin:/usr/sbin command -v "$1" >/dev/null || { echo "not tried, as $1 is not installed"; return 1; }; }

# finishes WHAT NAME...: these jobs run at once
finishes() {
	local what=$1 name pid
	shift
	for name; do
		wait_for "$what: $name begins" 180 test -s "$study/$name.in.pid" || return
		pid=$(cat "$study/$name.in.pid")
		expect_soon "$what: it is in a family" n1 Processes '{}' "any(p['pid'] == $pid and p['family'] for p in r['processes'])"
		wait_for "$what: it runs on a host" 60 is_on_host "$pid"
	done
	for name; do
		: >"$study/$name.in.stop"
		wait_for "$what: its output is there" 60 grep -qx "result of $name" "$study/$name.in.out"
	done
	wait
	rm -f "$study"/*.in.*
}
is_on_host() { [ "$(place n1 "$1")" = n2 ] || on n1 godwit migrate "$1" n2; }

up 2
expect_soon "both see each other" n1 Nodes '{}' 'len(r["nodes"]) == 2 and all(x["state"] == "up" for x in r["nodes"])'

typed "$(recipe 'Many jobs')" &
finishes "many jobs" a b

typed "$(recipe 'A detached job')"
finishes detached a

if have tmux; then
	recipe tmux >"$home/adopt"
	typed "tmux new-session -d './simulate a.in >a.in.out' \; new-window '. ~/adopt; tmux new-window \"./simulate b.in >b.in.out\"'"
	finishes tmux a b
fi

if have cron; then
	recipe cron | sed "s|^0 2 \* \* \*|HOME=$home\nPATH=$bin:/usr/bin:/bin\n@reboot|" >"$work/crontab"
	on n1 sh -c 'for d in /var/spool/cron/crontabs /etc/cron.d; do mount -t tmpfs -o mode=755 none $d; done; mount --bind /dev/null /etc/crontab
		crontab -u games "$1" && cron' sh "$work/crontab" 9>&-
	finishes cron a
fi

if have parallel; then
	typed "$(recipe 'GNU parallel')" &
	finishes parallel a b
fi

if have snakemake; then
	typed "$(recipe Snakemake)" >"$work/snakemake" 2>&1 &
	finishes snakemake a b
	has "snakemake has done all" "(100%) done" "$(cat "$work/snakemake")"
fi

if "$python" -c 'import importlib.util as u, sys; sys.exit(not u.find_spec("ipykernel"))'; then
	typed "$(recipe Jupyter)"
	typed "python3 -u $work/notebook.py >a.in.out" &
	finishes jupyter a
else
	echo "not tried, as ipykernel is not installed"
fi

says "nothing to type" 0 "on, by your choice" typed "$(recipe 'Nothing to type')"
result
