# SPDX-License-Identifier: AGPL-3.0-or-later
# Classes, names, errors, threads, interrupts and the garbage collector.
source("support/expect.R")
x <- c(4, 1, 3, 9, 5, 2)
m <- matrix(x, 2L, dimnames = list(c("a", "b"), c("p", "q", "r")))

cat("times\n")
for (times in list(as.Date("2020-01-01") + x, as.POSIXct("2020-01-01", "Asia/Tokyo") + x, as.difftime(x, units = "hours"))) {
  near(st_median(times), median(times))
  near(st_quantile(times, type = 1), quantile(times, type = 1))
  near(st_mad(times), mad(times))
  same(st_topk(times, 2)$values, times[c(4L, 5L)])
  near(st_roll_median(times, 3)[3L], median(times[1:3]))
  same(class(st_median(times, by = x > 3)), class(times))
  same(st_roll_rank(times, 2), c(NA, 1, 2, 2, 1, 1))
}
same(tsp(st_roll_median(ts(x, 2000, frequency = 4), 3)), c(2000, 2001.25, 4))

cat("keys, names and subsets\n")
same(st_median(x, by = list(x > 3, rep(c("u", "v"), 3))), c(FALSE.u = 3, TRUE.u = 4.5, FALSE.v = 1.5, TRUE.v = 9))
same(st_median(c(1, 9), by = list(c(1.5, 1), c(1, 5.1))), c(`1.5.1` = 1, `1.5.1 #1` = 9))
three_keys <- replicate(3L, sample(c(1:3, NA), 40L, TRUE), simplify = FALSE)
same(st_median(1:40, by = three_keys), st_median(1:40, by = interaction(three_keys, drop = TRUE)))
many <- seq_len(1e5) # neither a label for each possible pair nor k places for each group would fit in memory
same(unname(st_median(many, by = list(many, many))), as.double(many))
same(st_topk(many, 1e5, by = many)$indices, many)
same(st_roll_median(matrix(0, 2L, 0L), 2, by = c(1, NA)), matrix(0, 2L, 0L))
same(st_median(1:2, by = as.Date("2020-01-02") - 0:1), c(`2020-01-01` = 2, `2020-01-02` = 1))
same(unname(st_median(c(1, 3), by = c("\u00e9", iconv("\u00e9", "UTF-8", "latin1")))), 2)
same(st_median(t(m), by = c("g", "h", "g")), matrix(c(4.5, 3, 1.5, 9), 2L, dimnames = list(c("g", "h"), c("a", "b"))))
same(dimnames(st_quantile(t(m), 0:1, by = rep("g", 3))), list("g", c("0%", "100%"), c("a", "b")))
same(rowQuantiles(m, probs = 0:1), matrix(c(3, 1, 5, 9), 2L, dimnames = list(c("a", "b"), c("0%", "100%"))))
same(rowMedians(m, rows = "b", cols = -1), c(b = 5.5))
same(colMedians(x, dim. = 2:3), c(2.5, 6, 3.5))
same(rowTopK(m, 1)$indices, matrix(3:2, dimnames = list(c("a", "b"), NULL)))

cat("errors\n")
sparse <- methods::setClass("sparseMatrix", representation(x = "numeric"))
fails(rowMedians(sparse(x = x)), "sparse matrix")
fails(colMedians(data.frame(x)), "as.matrix()")
fails(st_median(structure(x, class = "integer64")), "integer64")
fails(st_median(factor(x)), "as.numeric(as.character(x))")
fails(st_median("1"), "not character")
fails(st_median(1i), "not complex")
fails(rowMedians(x), "must be a matrix")
fails(rowMedians(m, dim. = c(4, 4)), "'dim.'")
fails(rowMedians(m, narm = TRUE), "'narm'")
fails(rowMads(m, center = 1:3), "one number per row")
fails(st_median(x, NA), "'na.rm'")
fails(st_median(x, by = 1:2), "'by' has 2")
fails(st_median(1:2, by = structure(c(1L, 7L), levels = "a", class = "factor")), "code")
fails(st_quantile(x, 2), "'probs'")
fails(st_quantile(x, type = 10), "'type'")
fails(st_topk(x, 1.5), "'k'")
fails(st_rank(x, ties.method = "m"), "'ties.method'")
fails(st_roll_median(x, 0), "'width'")
fails(st_roll_median(x, 3, min_obs = 2), "na.rm = TRUE")

every_entry_point <- function(x) {
  by <- rep_len(c("a", "b", NA), length(x))
  list(st_median(x, TRUE, by), st_mad(x), st_rank(x), st_topk(x, 2), st_roll_median(x, 3), st_median(x, TRUE), st_rank(x, by = seq_along(x)))
}

cat("input, threads and forks\n")
large <- rnorm(3e5)
copy <- large + 0
expected <- every_entry_point(large)
same(large, copy)
options(spiraltorch.threads = 1)
same(every_entry_point(large), expected)
options(spiraltorch.threads = 0)
fails(st_median(x), "spiraltorch.threads")
options(spiraltorch.threads = NULL)
if (.Platform$OS.type == "unix") same(parallel::mclapply(1:2, function(i) every_entry_point(large), mc.cores = 2), list(expected, expected))

# R's JIT compiler catches every error, so it would discard a time limit that expires while it compiles. It is also slow under gctorture.
invisible(compiler::enableJIT(0))

cat("interrupts\n")
# R raises an expired time limit where it raises an interrupt, but reads its clock only at every sixth check. The library checks ten times
# a second, so one call can be too short. R's own checks, between the calls, are too few to end all three trials.
slow <- matrix(rnorm(1e6), ncol = 1L)
slow_call <- function() st_roll_quantile(slow, 1001, seq(0, 1, length.out = 40))
for (trial in 1:3) {
  fails({
    setTimeLimit(elapsed = 0.05, transient = TRUE)
    for (attempt in 1:10) slow_call()
  }, gettext("reached elapsed time limit", domain = "R"))
}
setTimeLimit()
if (.Platform$OS.type == "unix") {
  system(sprintf("(sleep 0.3; kill -INT %d)", Sys.getpid()), wait = FALSE)
  in_handler <- NULL
  outcome <- tryCatch(withCallingHandlers(repeat slow_call(), interrupt = function(condition) in_handler <<- st_median(x)),
    interrupt = function(condition) "interrupted"
  )
  same(list(outcome, in_handler), list("interrupted", 3.5))
}
same(every_entry_point(large), expected)

cat("gctorture\n")
small <- c(4L, NA, 3L, 9L, 5L)
expected <- every_entry_point(small)
gctorture(TRUE)
found <- every_entry_point(small)
gctorture(FALSE)
same(found, expected)

if (nzchar(Sys.getenv("ST_TEST_LARGE"))) {
  cat("a long vector, of 8 GB\n")
  long <- integer(2^31 + 2)
  long[2^31 + 1] <- 7L
  same(st_topk(long, 1), list(values = 7L, indices = 2^31 + 1))
  same(st_quantile(long, c(0.5, 1), names = FALSE), c(0, 7))
}

cat("unloading\n")
unloadNamespace("spiraltorch")
same(spiraltorch::st_median(large), median(large))
