#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# More ranks than home has processors start under godwit run, move, and give the result that they give without it.
# GODWIT_MPI="DIR...": also the implementations that are installed under these prefixes.
set -u
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh" mpi.sh
command -v mpicc.openmpi >/dev/null || { echo "mpi.sh: Open MPI is not installed; skipped"; exit 77; }

has_pids() { test -s "$1.0" -a -s "$1.1" -a -s "$1.2"; }
two_are_away() { test "$(on n1 godwit ps --json | grep -o '"state": *"away"' | wc -l)" -ge 2; }
moves() { on n1 godwit migrate "$1" n2 || on n1 godwit migrate "$1" n3; }
try() { # NAME COMPILER LAUNCHER [OPTION OF THE COMPILER]
	local name=$1 program=$work/$1.program stop=$work/shared/$1 rank

	OMPI_CC=cc MPICH_CC=cc "$2" -O2 -o "$program" "$(dirname "$0")/src/ranks.c" "${@:4}" || { bad "$name: it does not compile"; return; }
	: >"$stop.plain"
	on -u games n1 env OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe \
		"$3" -n 3 "$program" "$stop.plain" </dev/null >"$work/$name.want" || bad "$name: it fails without Godwit"
	start "$name" n1 -u games godwit run "$3" -n 3 "$program" "$stop"
	wait_for "$name: three ranks begin on one processor" 300 has_pids "$stop"
	has "$name: the variables are named" "so that ranks can move, it sets" "$(cat "$work/$name/err")"
	wait_for "$name: two ranks leave by themselves" 120 two_are_away
	for rank in 0 1 2; do
		wait_for "$name: rank $rank moves" 60 moves "$(cat "$stop.$rank")"
	done
	: >"$stop"
	ended "$name"
}

chmod 755 "$work"
mkdir -m 777 "$work/shared"
export HOME=$work/shared
up 3 --cpus-per-node 1
mkdir "$HOME/.openmpi"
echo 'btl_tcp_if_exclude = docker0' >"$HOME/.openmpi/mca-params.conf"
try excluding mpicc.openmpi mpirun.openmpi
rm -r "$HOME/.openmpi"
try openmpi mpicc.openmpi mpirun.openmpi
for prefix in ${GODWIT_MPI:-}; do
	try "$(basename "$prefix")" "$prefix/bin/mpicc" "$prefix/bin/mpirun" "-Wl,-rpath,$prefix/lib"
done

# Open MPI has a slot for each core, and is shown two processors as the threads of one core.
if [ "$(nproc)" -gt 1 ]; then
	godwit sandbox down >/dev/null
	up 2 --cpus-per-node 2
	two_nodes() { [ "$(on -u games n1 godwit nproc)" = 4 ]; }
	wait_for "both nodes count" 60 two_nodes
	says "more ranks than cores" 0 "2 ranks" on -u games n1 env HWLOC_SYNTHETIC='package:1 core:1 pu:2' HWLOC_THISSYSTEM=1 \
		godwit run mpirun.openmpi -n 2 "$work/openmpi.program" "$work/shared/openmpi.plain" </dev/null
fi
result
