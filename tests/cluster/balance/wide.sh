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
says "it says what it sets" 0 "for 2 processors, it sets GODWIT_NPROC=2 MAKEFLAGS=-j2" g godwit run --wide true
is "no number of threads" "" "$(g godwit run --wide env 2>/dev/null | grep '_NUM_THREADS=')"
says "the user's own value is named" 0 "it keeps your own MAKEFLAGS" g env MAKEFLAGS= godwit run --wide true
is "and kept, even if empty" "" "$(g env MAKEFLAGS= godwit run --wide printenv MAKEFLAGS 2>/dev/null)"
mkdir -m 777 "$work/build"
printf 'all: a b\na:\n\t@echo met >pipe\nb:\n\t@cat pipe\n' >"$work/build/Makefile"
mkfifo -m 666 "$work/build/pipe"
is "make runs two recipes at once" met "$(g timeout 60 godwit run --wide make -s -C "$work/build" 2>/dev/null)"
mkdir "$work/gnu" "$work/other"
printf '#!/bin/sh\n# GNU parallel\necho "$*|${PARALLEL-}"\n' >"$work/gnu/parallel"
grep -v GNU "$work/gnu/parallel" >"$work/other/parallel"
chmod 755 "$work"/*/parallel
wide() { g godwit run --wide "$@" 2>/dev/null; }
is "GNU parallel gets options, which its jobs do not inherit" "--jobs 2 a|" "$(wide "$work/gnu/parallel" a)"
is "not as a semaphore" "--id x a|" "$(wide "$work/gnu/parallel" --id x a)"
is "nor does another program of that name" "a|" "$(wide "$work/other/parallel" a)"
is "nor one with a profile" "-J slow a|" "$(wide "$work/gnu/parallel" -J slow a)"
mkdir -p "$work/own/.parallel"
configured() { printf '%s\n' "$@" >"$work/own/.parallel/config" && g env "HOME=$work/own" godwit run --wide "$work/gnu/parallel" a 2>/dev/null; }
is "nor one whose configuration has a number of jobs" "a|" "$(configured --tag '-k -j1')"
is "other options there do not matter" "--jobs 2 a|" "$(configured '--joblog log' '# -j1')"
is "a -j in GNUMAKEFLAGS stays in force" "" "$(g env GNUMAKEFLAGS=-j1 godwit run --wide printenv MAKEFLAGS 2>/dev/null)"
is "sem and makefiles see no PARALLEL" "" "$(wide printenv PARALLEL)"

echo "# the administrator's file"
printf '\xef\xbb\xbf# ours\r\n wide  WORKERS={cpus} of {cpus}\r\nwide MAKEFLAGS=\r\nwide MC_CORES=1' >"$work/added"
is "it adds, takes out and replaces" "2 of 2||1" \
	"$(g env "GODWIT_VARIABLES=$work/added" godwit run --wide sh -c 'echo "$WORKERS|${MAKEFLAGS-}|$MC_CORES"' 2>/dev/null)"
added() { g env "GODWIT_VARIABLES=$work/added" godwit run "$@" 2>/dev/null; }
for code in UTF-8 UTF-16LE UTF-16BE; do
	printf '\xef\xbb\xbfwide A=1 # one\rwide B=#2\r' | iconv -f UTF-8 -t $code >"$work/added"
	is "comments and CR line ends, in $code" "1|#2" "$(added --wide sh -c 'echo "$A|$B"')"
done
printf '\0wide A=1\n' >"$work/added"
says "a file that is no text is refused" 125 "$work/added: it is no text" g env "GODWIT_VARIABLES=$work/added" godwit run --wide true
printf 'wide PARALLEL=--jobs {cpus}\nmpi OMPI_MCA_osc=^ucx\nmpi OMPI_MCA_btl_tcp_if_include=lo\n' >"$work/added"
is "lines of an earlier default do no harm" "$(g godwit run --wide --mpi env 2>/dev/null | sort)" "$(added --wide --mpi env | grep -v ^GODWIT_VARIABLES | sort)"
printf '\nwide WORKERS = 2\n' >"$work/wrong"
says "a mistake is refused with its line" 125 "$work/wrong:2: write NAME=VALUE" g env "GODWIT_VARIABLES=$work/wrong" godwit run --wide true
says "but keeps no other command from running" 0 "$work/wrong:2" g env "GODWIT_VARIABLES=$work/wrong" godwit run true

echo "# MPI"
printf '#!/bin/sh\nif [ "$1" = --version ]; then printf "$VERSION"; else printenv "${SHOW:-OMPI_MCA_btl}" || echo none; fi\n' >"$work/mpirun"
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
gets "an option's value is not the program" self,tcp godwit run mpirun --map-by true -n 8 true
gets "hosts behind such a value" none godwit run mpirun -n 8 --mca plm_rsh_agent true --hostfile hosts true
printf '#!/bin/sh\necho mca:osc:pt2pt:version\n' >"$work/ompi_info" && chmod 755 "$work/ompi_info"
gets "version 4 without UCX, whose windows would fail" none godwit run mpirun -n 8 true
rm "$work/ompi_info"

echo "# the job's own settings"
mkdir -p "$work/home/.openmpi"
include=SHOW=OMPI_MCA_btl_tcp_if_include
configure() { echo "$1" >"$work/home/.openmpi/mca-params.conf"; }
gets "ranks use the loopback interface" lo "$include" godwit run mpirun -n 8 true
gets "not beside an exclusion by option" none "$include" godwit run mpirun -n 8 --mca btl_tcp_if_exclude docker0 true
gets "or in the environment" none "$include" OMPI_MCA_btl_tcp_if_exclude=docker0 godwit run mpirun -n 8 true
configure 'btl_tcp_if_exclude = docker0'
gets "or in the user's file" none "$include" "HOME=$work/home" godwit run mpirun -n 8 true
gets "or in a file that an option names" none "$include" godwit run mpirun -n 8 --tune "$work/home/.openmpi/mca-params.conf" true
gets "they use sockets all the same" self,tcp "HOME=$work/home" godwit run mpirun -n 8 true
configure 'btl_tcp_if_exclude = lo,0.0.0.0/0'
gets "unless no interface is left" none "HOME=$work/home" godwit run mpirun -n 8 true
configure '# btl_tcp_if_exclude = docker0'
gets "a comment is no setting" lo "$include" "HOME=$work/home" godwit run mpirun -n 8 true
configure 'orte_default_hostfile = hosts'
gets "a default host file" none "HOME=$work/home" godwit run mpirun -n 8 true
gets "a script may name hosts or interfaces" none "$include" godwit run --mpi sh -c 'mpirun -n 8 true'
gets "a transport of the job's own" none godwit run mpirun -n 8 --mca osc rdma true
gets "a setting that equals Godwit's" self,tcp OMPI_MCA_pml=ob1 godwit run mpirun -n 8 true
gets "no oversubscription" none SHOW=OMPI_MCA_rmaps_base_oversubscribe godwit run mpirun -n 8 --nooversubscribe true

echo "# MPICH"
version='HYDRA build details:\n    Version:        4.0.2\n'
gets "a version that would hang" none godwit run mpirun -n 8 true
gets "also with --mpi" none godwit run --mpi mpirun -n 8 true
has "which says why" "may hang" "$(cat "$work/err")"
gets "and in a script" none godwit run --mpi sh -c 'mpirun -n 8 true'
version='HYDRA build details:\n    Version:        4.2.1\n'
gets "a later one" self,tcp godwit run mpirun -n 8 true
result
