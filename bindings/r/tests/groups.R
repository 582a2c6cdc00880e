# SPDX-License-Identifier: AGPL-3.0-or-later
# Keys of every type, and results as data frames.
source("support/expect.R")
x <- c(10, 1, 20, 2)

cat("keys that print alike\n")
alike <- list(
  .POSIXct(1730610000 + c(0, 3600), "America/New_York"), .POSIXct(c(0, 1e-9), "UTC"), 1e15 + 0:1, c(0.3, 0.1 + 0.2), .Date(c(0, 0.5)),
  as.difftime(1e15 + 0:1, units = "secs"), complex(real = 1e15 + 0:1), I(1e15 + 0:1)
)
for (keys in alike) {
  by <- keys[c(2, 1, 2, 1)]
  same(unname(st_median(x, by = by)), c(1.5, 15))
  same(anyDuplicated(names(st_median(x, by = by))), 0L)
  same(unname(st_median(x, by = list(rep("a", 4), by))), c(1.5, 15))
  same(as.list(st_median(x, by = by, frame = TRUE)), list(group = keys, median = c(1.5, 15)))
  same(st_rank(x, by = by), c(1, 1, 2, 2))
  same(st_roll_median(x, 2, by = by), c(NA, NA, 15, 1.5))
  same(st_topk(x, 1, by = by)$values, c(2, 20))
}
same(unname(st_median(x, by = as.POSIXlt(alike[[1L]][c(2, 1, 2, 1)]))), c(1.5, 15))

cat("each column of a matrix gets the result that it would get alone\n")
keys <- factor(c("b", "a", "b", NA, "a", "c", "c", "b"), c("a", "unused", "b", "c"))
matrices <- list(
  cbind(p = c(1, 5, 2, 9, 4, -Inf, Inf, 8), q = c(NA, 1, 2, 3, 4, 5, 6, 7), r = c(Inf, NaN, 3, 1, NA, Inf, Inf, 0)),
  cbind(p = 1:8, q = 8:1), cbind(p = 1:8, q = c(NA, 7:1))
)
statistics <- list(
  st_median, st_iqr, st_mad, st_trimmed_mean, function(...) st_mad(..., low = TRUE), function(...) st_mad(..., center = 2),
  function(...) st_quantile(..., probs = c(0.9, 0.5)), function(...) st_quantile(..., probs = c(0.9, 0.5), type = 1)
)
for (columns in matrices) for (statistic in statistics) for (na.rm in c(FALSE, TRUE)) {
  alone <- lapply(colnames(columns), function(name) statistic(columns[, name], na.rm = na.rm, by = keys))
  same(as.vector(statistic(columns, na.rm = na.rm, by = keys)), unname(unlist(alone)))
}

cat("the names and order of tapply, and the rows of aggregate\n")
pools <- list(
  c("b", "A", "a", "B", "", "NA", NA), c(-5L, 100000L, .Machine$integer.max, NA), c(0, -0, Inf, -Inf, 2.5, NA), c(TRUE, FALSE, NA),
  .Date(c(3, 1, NA)), factor(c("z", "y", NA), c("z", "unused", "y")), ordered(3:1), c(7L, -3L, 0L, NA), .Machine$integer.max - 0:1
)
values <- rnorm(200)
for (pool in pools) {
  a <- sample(pool, 200, TRUE)
  near(st_median(values, by = a), c(tapply(values, a, median)))
  for (b in lapply(pools, sample, 200, TRUE)) {
    expected <- aggregate(list(median = values), list(a = a, b = b), median)
    found <- st_median(values, by = list(a = a, b = b), frame = TRUE)
    near(unname(st_median(values, by = list(a, b))), expected$median)
    expected <- expected[order(expected$a, expected$b, method = "radix"), ]
    same(as.list(found[1:2]), as.list(expected[1:2]))
    near(found$median, expected$median)
  }
}
same(st_median(x, by = c(NaN, NA, -NaN, 7)), c(`7` = 2, `NaN` = 15))
same(st_median(x, by = numeric_version(c("1.10", "1.9", "1.10", "1.9"))), c(`1.9` = 1.5, `1.10` = 15))
same(st_median(x, by = c("\u00e9", "z", iconv("\u00e9", "UTF-8", "latin1"), "z"), frame = TRUE)$median, c(1.5, 15))

cat("frames\n")
by <- c("b", "a", "b", "a")
framed <- function(...) data.frame(group = c("a", "b"), ..., check.names = FALSE)
same(st_quantile(x, 0:1, by = by, frame = TRUE), framed(`0%` = c(1, 10), `100%` = c(2, 20)))
same(st_quantile(x, 1, names = FALSE, by = by, frame = TRUE), framed(quantile = c(2, 20)))
same(st_quantile(x, double(), by = by, frame = TRUE), framed())
same(st_mad(.Date(x), constant = 1, by = by, frame = TRUE), framed(mad = as.difftime(c(0.5, 5), units = "days")))
same(st_iqr(x, by = by, frame = TRUE), framed(iqr = c(0.5, 5)))
same(st_trimmed_mean(x, by = by, frame = TRUE), framed(trimmed_mean = c(1.5, 15)))
same(st_topk(x, 1, by = by, frame = TRUE), framed(values = c(2, 20), indices = 4:3))
same(st_median(cbind(p = x, -x), by = by, frame = TRUE), framed(p = c(1.5, 15), V2 = c(-1.5, -15)))
same(
  st_quantile(cbind(p = x, q = -x), 0:1, by = by, frame = TRUE),
  framed(`p.0%` = c(1, 10), `p.100%` = c(2, 20), `q.0%` = c(-2, -20), `q.100%` = c(-1, -10))
)
same(names(st_median(x, by = list(median = by, by), frame = TRUE)), c("median", "group2", "median.1"))
same(st_median(1:3, frame = TRUE), data.frame(median = 2))
same(st_median(double(), by = character(), frame = TRUE), data.frame(group = character(), median = double()))
same(st_median(x, by = rep(NA, 4), frame = TRUE), data.frame(group = logical(), median = double()))
fails(st_median(x, frame = NA), "'frame'")
fails(st_median(x, by = sum), "'by'")
fails(st_median(x, by = list(1:4, 1:2), frame = TRUE), "one length")

cat("malformed factors\n")
for (code in c(-1L, 0L, 2L, -.Machine$integer.max)) {
  for (row in c(3, 200)) {
    bad <- structure(replace(rep(1L, 200), row, code), levels = "a", class = "factor")
    fails(st_median(c(NA, values[-1L]), by = bad), "malformed factor")
    fails(st_mad(values, by = list(bad, bad), frame = TRUE), "malformed factor")
    fails(st_rank(values, by = bad), "malformed factor")
    fails(st_roll_median(cbind(values, values), 2, by = bad), "malformed factor")
  }
}
