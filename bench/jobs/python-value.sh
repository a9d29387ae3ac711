# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A multiprocessing pool whose workers count their progress in a Value, once per task of 50 ms.
# Needs: python3
# Kind: spreads
# Model: tasks=2 serial=0.02 memory=7M calls=80
n=$(((170 * SCALE + 99) / 100))

prepare() {
	cat >job.py <<'END'
import multiprocessing, random, sys
def begin(counter):
    global done
    done = counter
def walk(seed):
    r, x, far = random.Random(seed), 0, 0
    for _ in range(200_000):
        x += r.gauss(0, 1)
        far = max(far, abs(x))
    with done.get_lock():
        done.value += 1
    return far
if __name__ == '__main__':
    counter = multiprocessing.Value('i', 0)
    with multiprocessing.Pool(2, begin, (counter,)) as pool:
        print(sum(pool.imap(walk, range(int(sys.argv[1])))), counter.value)
END
}
job=(python3 ../job.py "$n")
