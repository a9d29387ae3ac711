# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# RandomForestClassifier(n_jobs=2) of scikit-learn, which uses threads.
# Needs: python3-sklearn
# Kind: cannot
# Model: tasks=1 threads=2
n=$(((85 * SCALE + 99) / 100))

prepare() {
	cat >job.py <<'END'
import sys
from sklearn.datasets import make_classification
from sklearn.ensemble import RandomForestClassifier
x, y = make_classification(20000, 40, n_informative=20, random_state=0)
print(RandomForestClassifier(int(sys.argv[1]), n_jobs=2, random_state=0).fit(x, y).feature_importances_)
END
}
job=(python3 ../job.py "$n")
