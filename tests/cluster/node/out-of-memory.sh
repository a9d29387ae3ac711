#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# When a home's memory runs out, the kernel kills who has filled it, and neither daemon, launcher nor shepherd.
# Nothing that works for a user has their protection.
# shellcheck disable=SC2016 # expanded in the nodes
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" out-of-memory "$@"

up 2 --memory 512M
usual=$(on n1 cat /proc/self/oom_score_adj)
if sh -c 'echo -900 >/proc/self/oom_score_adj' 2>/dev/null; then
	low=-900 verdict="ok    kernel.oom"
	is "an ordinary process of a node" 0 "$usual"
else
	low=$(cat /proc/self/oom_score_adj) verdict="warn  kernel.oom"
	[ "$low" = 0 ] || { echo "out-of-memory: oom_score_adj is $low and cannot be lowered; skipped"; exit 77; }
	is "an ordinary process of a node" 250 "$usual"
	logs "the launcher says that the kernel refuses" n1 "no protection from the OOM killer"
fi
has "doctor says how it is" "$verdict" "$(on n1 godwit doctor)"

scores() { on "$1" sh -c 'for p in $(pgrep -f "$0"); do cat /proc/$p/oom_score_adj; done' "$2" 2>/dev/null | sort -nu | xargs; } # NODE PATTERN
# What a user's program has, and whether it can get the protection.
printf '#!/bin/sh\necho $(cat /proc/self/oom_score_adj) $( (echo -1 >/proc/self/oom_score_adj) 2>/dev/null && echo lowered)\n' >"$work/score"
printf '#!/bin/sh\n%s/score >%s/called/new && mv %s/called/new %s/called/score\n' "$work" "$work" "$work" "$work" >"$work/hook"
chmod 755 "$work/score" "$work/hook"
mkdir -m 777 "$work/called"
on n1 sh -c 'printf "\n[history]\nrun = %s\n" "$0" >>/run/godwit-state/godwit.conf' "$work/hook"
says "the daemon takes a hook" 0 "" on n1 godwit node reload

start job n1 -u games godwit run --home --pin perl -e '$| = 1; print "ready\n"; select undef, undef, undef, 0.1 until -e $ARGV[0]' "$work/stop"
echo ready >"$work/job.want"
wait_for "a job begins" 60 test -s "$work/job/out"
says "and leaves" 0 n2 on n1 godwit migrate "$pid" n2

is "the daemon is protected" "$low" "$(scores n1 '^[^ ]*godwitd')"
is "the launcher" "$low" "$(scores n1 '^[^ ]*godwit-launcher')"
is "the shepherd and its zygote" "$low" "$(scores n1 '^[^ ]*godwit-shepherd')"
[ ! -e /dev/fuse ] || is "godwit-files" "$low" "$(scores n1 '^[^ ]*godwit-files')"
is "the deputy is not" "$usual" "$(on n1 cat "/proc/$pid/oom_score_adj")"
is "nor the agent" "$usual" "$(on n2 sh -c 'cat /proc/$(pgrep -of "^[^ ]*godwit-agent --run")/oom_score_adj')"
is "nor a command of another node" "$usual" "$(cd / && on -u games n1 godwit exec --node n2 "$work/score" 2>&1)"

# Files in memory count for no process, so the writer is smaller than any of Godwit's. Its buffer makes it larger than the job's shell.
before=$(on n1 pgrep -f '^[^ ]*(godwitd|godwit-launcher|godwit-shepherd --run)' | xargs)
# The file has no name, and goes with its writer.
on -u games n1 timeout 60 sh -c 'exec >/dev/shm/fill; rm /dev/shm/fill; exec dd if=/dev/zero bs=512k count=1200' 2>/dev/null
echo "the writer has ended with status $?"
is "all of them outlive a full memory" "$before" "$(on n1 pgrep -f '^[^ ]*(godwitd|godwit-launcher|godwit-shepherd --run)' | xargs)"
: >"$work/stop"
ended job
wait_for "the hook is called" 60 test -s "$work/called/score"
is "and is not protected" "$usual" "$(cat "$work/called/score")"
result
