# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A ProcessPoolExecutor with a single worker counts words. Its parent waits for each task, of about 10 ms.
# Needs: python3
# Kind: stays
# Model: tasks=1 serial=0.07 memory=13M
n=$(((650 * SCALE + 99) / 100))

prepare() {
	cat >job.py <<'END'
import collections, concurrent.futures, random, sys
def pairs(text):
    words = text.split()
    return collections.Counter(zip(words, words[1:])).most_common(20)
if __name__ == '__main__':
    r, total = random.Random(1), collections.Counter()
    text = ' '.join(f'w{int(r.paretovariate(0.3)) % 5000}' for _ in range(200_000))
    with concurrent.futures.ProcessPoolExecutor(1) as pool:
        for _ in range(int(sys.argv[1])):
            at = r.randrange(len(text) - 150_000)
            total.update(dict(pool.submit(pairs, text[at:at + 150_000]).result()))
    print(total.most_common(10))
END
}
job=(python3 ../job.py "$n")
