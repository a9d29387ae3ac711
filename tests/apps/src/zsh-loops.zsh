# SPDX-License-Identifier: GPL-2.0-or-later
# zsh blocks signals around each command. Meanwhile a job signals it and ends, and it reads a file.
trap '((++heard))' USR1
step() { sum=$(((sum * 7 + $1) % 1000003)) }
sum=1 heard=0
seq 3000 > numbers
for round in {1..$1}; do
	(sleep 0.05; kill -USR1 $$; exit $round) &
	while read -r n; do step $n; done < numbers
	until ((heard == round)); do :; done
	wait $!
	echo "$round: $sum, job $?"
done
