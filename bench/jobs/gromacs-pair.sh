# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# Two replicas of a box of water in GROMACS, one thread each, started together by a script.
# Needs: gromacs
# Kind: spreads
# Model: tasks=2 memory=4M
n=$(((2500 * SCALE + 99) / 100))

prepare() {
	printf '#include "oplsaa.ff/forcefield.itp"\n#include "oplsaa.ff/spce.itp"\n[ system ]\nwater\n[ molecules ]\n' >water.top
	gmx solvate -cs spc216 -box 3 3 3 -o water.gro -p water.top
	for seed in 1 2; do
		printf '%s\n' nsteps=$n dt=0.001 coulombtype=PME tcoupl=v-rescale tc-grps=System tau-t=0.1 ref-t=300 \
			gen-vel=yes gen-seed=$seed ld-seed=$seed nstxout-compressed=100 >$seed.mdp
		gmx grompp -f $seed.mdp -c water.gro -p water.top -o $seed.tpr -maxwarn 2
	done
}
job=(bash -c 'for r in 1 2; do gmx mdrun -nt 1 -reprod -s ../$r.tpr -deffnm replica$r & done; wait')
result() { cat replica?.gro; }
