# SPDX-License-Identifier: GPL-2.0-or-later
# A socket cluster of R that works until the file `stop` exists.
workers <- parallel::makeCluster(2, port = as.integer(commandArgs(TRUE)[1]))
sums <- NULL
while (is.null(sums) || !file.exists("stop")) {
  parts <- parallel::clusterApplyLB(workers, 1:16, function(i) { set.seed(i); runif(2^i) })
  sums <- union(sums, sum(unlist(parts)))
  file.create("begun")
}
parallel::stopCluster(workers)
print(sums, digits = 15)
