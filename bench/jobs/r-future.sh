# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A bootstrap of a logistic regression in R, by future_lapply with two R sessions.
# Needs: r-base-core r-cran-future.apply
# Kind: spreads
# Model: tasks=2 serial=0.1 memory=41M calls=35
n=$(((440 * SCALE + 99) / 100))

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
future::plan(future::multisession, workers = 2)
fits <- future.apply::future_lapply(seeds, fit, d, future.seed = TRUE)
print(apply(simplify2array(fits), 1, sd))
END
}
job=(Rscript ../job.R "$n")
