# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# GridSearchCV(n_jobs=2) of scikit-learn over a support vector machine, on 1.4 MB of data.
# Needs: python3-sklearn
# Kind: spreads
# Model: tasks=2 serial=0.07 memory=74M calls=60
n=$(((12 * SCALE + 99) / 100))

prepare() {
	cat >job.py <<'END'
import sys
import numpy as np
from sklearn.datasets import make_classification
from sklearn.model_selection import GridSearchCV
from sklearn.svm import SVC
x, y = make_classification(3000, 60, n_informative=20, random_state=0)
search = GridSearchCV(SVC(), {'C': np.logspace(-1, 2, int(sys.argv[1]))}, n_jobs=2, refit=False).fit(x, y)
print(search.cv_results_['mean_test_score'])
END
}
job=(python3 ../job.py "$n")
