# SPDX-License-Identifier: AGPL-3.0-or-later
# Times the R package against R's fastest packages on one thread, and checks that they agree. run.sh installs them and runs this.
peers <- c("matrixStats", "collapse", "data.table", "caTools")
for (name in c(peers, "spiraltorch")) loadNamespace(name)
options(spiraltorch.threads = 1)
data.table::setDTthreads(1)
set.seed(1)

cpu_seconds <- function(call, times) sum(system.time(for (i in seq_len(times)) eval(call, globalenv()), gcFirst = FALSE)[1:2]) / times

# The first call is the package's. `compared` extracts the part of a result that all define alike.
race <- function(label, ..., compared = identity) {
  calls <- as.list(substitute(list(...)))[-1L]
  results <- list()
  best <- vapply(seq_along(calls), function(i) sum(system.time(results[[i]] <<- eval(calls[[i]], globalenv()))[1:2]), 0)
  values <- lapply(results, function(result) as.double(compared(result)))
  for (other in values[-1L]) stopifnot(isTRUE(all.equal(values[[1L]], other, tolerance = 1e-12)))
  times <- ceiling(0.04 / pmax(best, 0.002))
  best[times > 1] <- Inf
  for (round in 1:3) for (i in which(times > 1 | best < 0.25)) best[i] <- min(best[i], cpu_seconds(calls[[i]], times[i]))
  milliseconds <- paste(signif(1000 * best, 3), "ms")
  others <- paste(names(calls)[-1L], milliseconds[-1L], collapse = ", ")
  cat(sprintf("| %s | %s | %s | %.1fx |\n", label, milliseconds[1L], others, min(best[-1L]) / best[1L]))
}

cat(sprintf("Peers: R %s, %s.\n\n", getRversion(), toString(paste(peers, vapply(peers, function(name) format(packageVersion(name)), "")))))
cat("| Task | SpiralTorch | Peers | Speedup |\n|---|---|---|---|\n")
wide <- matrix(rnorm(2e4 * 300), 2e4)
tall <- matrix(rnorm(4e5 * 12), 4e5)
gaps <- replace(wide, sample(length(wide), 6e5), NA)
counts <- matrix(rpois(length(wide), 3), 2e4)
few <- wide[1:5000, ]
few_gaps <- gaps[1:5000, ]
v <- c(wide)
series <- v[1:1e6]
short <- v[1:2e5]
quartiles <- c(0.25, 0.5, 0.75)

race("row medians, 20,000 x 300", spiraltorch::rowMedians(wide), matrixStats = matrixStats::rowMedians(wide))
race("row medians, 400,000 x 12", spiraltorch::rowMedians(tall), matrixStats = matrixStats::rowMedians(tall))
race("row medians, 10% NA", spiraltorch::rowMedians(gaps, na.rm = TRUE), matrixStats = matrixStats::rowMedians(gaps, na.rm = TRUE))
race("row medians, integer counts", spiraltorch::rowMedians(counts), matrixStats = matrixStats::rowMedians(counts))
race("column medians, 20,000 x 300", spiraltorch::colMedians(wide), matrixStats = matrixStats::colMedians(wide),
  collapse = collapse::fmedian(wide))
race("row quartiles with NA, 5,000 x 300", spiraltorch::rowQuantiles(few_gaps, probs = quartiles, na.rm = TRUE),
  matrixStats = matrixStats::rowQuantiles(few_gaps, probs = quartiles, na.rm = TRUE),
  collapse = collapse::dapply(few_gaps, collapse::.quantile, quartiles, MARGIN = 1))
race("row MADs, 5,000 x 300", spiraltorch::rowMads(few), matrixStats = matrixStats::rowMads(few))
race("row ranks, 5,000 x 300", spiraltorch::rowRanks(few), matrixStats = matrixStats::rowRanks(few, ties.method = "max"))
race("median of 6 million", spiraltorch::st_median(v), base = median(v), collapse = collapse::fmedian(v))
for (width in c(11L, 1001L)) {
  race(sprintf("rolling median of 1 million, width %s", format(width, big.mark = ",")), spiraltorch::st_roll_median(series, width, "center"),
    runmed = runmed(series, width, endrule = "keep"), data.table = data.table::frollmedian(series, width, align = "center"),
    compared = function(result) result[1000:999000])
}
race("rolling MAD of 200,000, width 101", spiraltorch::st_roll_mad(short, 101, align = "center"), caTools = caTools::runmad(short, 101),
  compared = function(result) result[1000:199000])
for (count in c(100L, 100000L)) {
  keys <- collapse::qF(sample(count, length(v), TRUE), na.exclude = FALSE)
  table <- data.table::data.table(keys, v)
  race(sprintf("median of 6 million by %s groups", format(count, big.mark = ",")), spiraltorch::st_median(v, by = keys),
    collapse = collapse::fmedian(v, keys), data.table = table[, median(v), keyby = keys]$V1)
}
