#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# godwit nproc counts the nodes that take the user. godwit run sets the variables of variables.conf when it is asked to, or for a
# launcher of MPI that needs them; it says so, and keeps the user's own.
# shellcheck disable=SC2016 # expanded in the nodes
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../../lib/lib.sh" wide.sh

g() { on -u games n1 env -i "PATH=$work:$PATH" "$@"; }
counts() { [ "$(on -u "$1" n1 godwit nproc)" = "$2" ]; }
chmod 755 "$work"
up 3 --cpus-per-node 1

echo "# nproc"
wait_for "all nodes count" 60 counts games 3
set_config n3 '[guests]\nusers = * !games\n'
wait_for "but not one that refuses the user" 60 counts games 2
has "which says why" "n3 takes no guests of user games" "$(g godwit nproc --json)"
wait_for "it counts for another user" 60 counts man 3
on n1 godwit node stay >/dev/null
wait_for "none counts if home keeps its processes" 60 counts man 1
on n1 godwit node nostay >/dev/null
wait_for "and again afterwards" 60 counts games 2
says "without a daemon it says so" 0 "only this machine's processors count" g env GODWIT_SOCKET=/nonexistent godwit nproc
is "and prints a number all the same" "$(on n1 nproc)" "$(g env GODWIT_SOCKET=/nonexistent godwit nproc 2>/dev/null)"

echo "# --wide"
is "nothing is set unasked" "$(g env)" "$(g godwit run env 2>&1)"
says "it says what it sets" 0 "for 2 processors, it sets GODWIT_NPROC=2 PARALLEL='--jobs 2' MAKEFLAGS=-j2" g godwit run --wide true
is "no number of threads" "" "$(g godwit run --wide env 2>/dev/null | grep '_NUM_THREADS=')"
says "the user's own value is named" 0 "it keeps your own MAKEFLAGS" g env MAKEFLAGS= godwit run --wide true
is "and kept, even if empty" "" "$(g env MAKEFLAGS= godwit run --wide printenv MAKEFLAGS 2>/dev/null)"
mkdir -m 777 "$work/build"
printf 'all: a b\na:\n\t@echo met >pipe\nb:\n\t@cat pipe\n' >"$work/build/Makefile"
mkfifo -m 666 "$work/build/pipe"
is "make runs two recipes at once" met "$(g timeout 60 godwit run --wide make -s -C "$work/build" 2>/dev/null)"

echo "# the administrator's file"
printf '\xef\xbb\xbf# ours\r\n wide  WORKERS={cpus} of {cpus}\r\nwide MAKEFLAGS=\r\nwide MC_CORES=1' >"$work/added"
is "it adds, takes out and replaces" "2 of 2||1" \
	"$(g env "GODWIT_VARIABLES=$work/added" godwit run --wide sh -c 'echo "$WORKERS|${MAKEFLAGS-}|$MC_CORES"' 2>/dev/null)"
printf '\nwide WORKERS = 2\n' >"$work/wrong"
says "a mistake is refused with its line" 125 "$work/wrong:2: write NAME=VALUE" g env "GODWIT_VARIABLES=$work/wrong" godwit run --wide true
says "but keeps no other command from running" 0 "$work/wrong:2" g env "GODWIT_VARIABLES=$work/wrong" godwit run true

echo "# MPI"
printf '#!/bin/sh\nif [ "$1" = --version ]; then printf "$VERSION"; else echo "${OMPI_MCA_btl:-none}"; fi\n' >"$work/mpirun"
chmod 755 "$work/mpirun"
version='mpirun (Open MPI) 4.1.4\n'
gets() { is "$1" "$2" "$(g env "VERSION=$version" "${@:3}" 2>"$work/err")"; }
gets "more ranks than home has processors" self,tcp godwit run mpirun -np 2 true
gets "in several programs" self,tcp godwit run "$work/mpirun" -n 1 true : -n 1 true
gets "a job that fits" none godwit run mpirun -n 1 true
is "is not mentioned" "" "$(cat "$work/err")"
gets "an option of the program is no number of ranks" none godwit run mpirun --oversubscribe true -n 8
gets "nor does it name hosts" self,tcp godwit run mpirun -n 2 true -f input
gets "a job with hosts of its own" none godwit run mpirun -n 8 --hostfile hosts true
gets "a job of a batch system" none SLURM_JOB_ID=1 godwit run mpirun -n 8 true
gets "a pinned job" none godwit run --pin mpirun -n 8 true
gets "a script" none godwit run sh -c 'mpirun -n 8 true'
gets "a script with --mpi" self,tcp godwit run --mpi sh -c 'mpirun -n 8 true'
gets "the user's own value" self,vader OMPI_MCA_btl=self,vader godwit run mpirun -n 8 true
version='HYDRA build details:\n    Version:        4.0.2\n'
gets "a version that would hang" none godwit run mpirun -n 8 true
gets "with --mpi" self,tcp godwit run --mpi mpirun -n 8 true
has "is warned of" "may hang" "$(cat "$work/err")"
version='HYDRA build details:\n    Version:        4.2.1\n'
gets "a later one" self,tcp godwit run mpirun -n 8 true
result
