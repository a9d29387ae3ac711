# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# Do the programs of Godwit grow with what they have done? To be sourced after lib.sh, with the names of the nodes to look at.
# Promise: half_and_half() makes the same twice and says what is larger after the second time than after the first. Must not:
# mistake a heap for a leak that is as large as the most that met at once.
# shellcheck disable=SC2154 # bin, python and work are lib.sh's

looked_at=("$@")
GROWTH=400 # KB that a program may have more
sanitized && GROWTH=1000000 # it keeps what is freed

# NODE PROGRAM PROCESSES DESCRIPTORS KB, for all programs of ours on these nodes
cat >"$work/count.py" <<'END'
import collections, glob, os
found = collections.defaultdict(lambda: [0, 0, 0])
for p in glob.glob('/proc/[0-9]*'):
    try:
        with open(p + '/comm') as c, open(p + '/status') as s:
            name, status = c.read().strip(), dict(line.split(':', 1) for line in s)
        if name.startswith('godwit') and 'RssAnon' in status:
            more = 1, len(os.listdir(p + '/fd')), int(status['RssAnon'].split()[0])
            found[name] = [a + b for a, b in zip(found[name], more)]
    except OSError:
        pass  # it has ended
for name, numbers in sorted(found.items()):
    print(os.uname().nodename, name, *numbers)
END
count() { for node in "${looked_at[@]}"; do on "$node" "$python" "$work/count.py"; done >"$work/$1"; }
# at_rest NAME: counts when no command is under way any more
at_rest() {
	count "$1"
	! grep -q -e 'godwit-keeper' -e ' godwit ' "$work/$1"
}
# same MIDDLE END: as many processes and descriptors
same() {
	at_rest "$2" && cmp -s <(cut -d' ' -f1-4 "$work/$1") <(cut -d' ' -f1-4 "$work/$2")
}
# settled NAME: and stays so; what watches the memory of guests is closed up to a second after the last has gone
settled() {
	at_rest "$1" && ! wait_quietly 2 false && same "$1" later
}
# grown MIDDLE END: those that have
grown() {
	awk -v most=$GROWTH 'NR == FNR { before[$1 " " $2] = $5; next } $5 - before[$1 " " $2] > most { print $1, $2, before[$1 " " $2], "->", $5, "KB" }' \
		"$work/$1" "$work/$2"
}

# half_and_half COMMAND "NODE PROGRAM"...: the command gets a name for each time; the programs must have been there
half_and_half() {
	local command=$1 program
	shift
	$command "first half"
	wait_for "all is at rest in the middle" 15 settled middle
	$command "second half"
	wait_for "as many processes and descriptors at the end" 15 same middle end || diff "$work/middle" "$work/end"
	for program; do
		has "$program was looked at" "$program " "$(cat "$work/end")"
	done
	# How large a heap becomes depends on how many met at once, and it stays so: what leaks grows again with the same again.
	if [ -n "$(grown middle end)" ]; then
		grown middle end
		mv "$work/end" "$work/middle"
		$command "once more"
		wait_for "all is at rest once more" 15 same middle end
	fi
	is "nothing has grown by more than $GROWTH KB" "" "$(grown middle end)"
	paste -d" " <(cut -d" " -f5 "$work/middle") "$work/end"
}
