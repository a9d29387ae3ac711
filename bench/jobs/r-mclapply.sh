# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A bootstrap of a logistic regression in R, by mclapply on two cores.
# Needs: r-base-core
# Kind: spreads
# Model: tasks=2 serial=0.01 memory=109M
n=$(((494 * SCALE + 99) / 100))

prepare() {
	cat >job.R <<'END'
set.seed(1)
d <- data.frame(matrix(rnorm(80000), ncol = 8))
d$y <- rbinom(nrow(d), 1, plogis(d$X1 - d$X2))
fit <- function(seed, d) {
  set.seed(seed)
  coef(glm(y ~ ., binomial, d[sample(nrow(d), replace = TRUE), ]))
}
seeds <- seq_len(as.integer(commandArgs(TRUE)[1]))
fits <- parallel::mclapply(seeds, fit, d, mc.cores = 2)
print(apply(simplify2array(fits), 1, sd))
END
}
job=(Rscript ../job.R "$n")
