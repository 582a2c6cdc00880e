# SPDX-License-Identifier: AGPL-3.0-or-later
# Slices are the rows, columns or groups of x. Each statistic is defined once, on slices.

# src/slices.c reads these fields by position. With groups, the first slice of each column has the elements whose key is NA.
slices <- function(x, count, length, by_row = FALSE, groups = NULL, columns = 1) {
  list(x = unclass(x), count = count, length = length, by_row = by_row, groups = groups, columns = columns)
}

vector_slices <- function(x, groups, columns = 1) {
  if (is.null(groups)) return(slices(x, 1, length(x)))
  rows <- length(groups$codes)
  if (as.double(rows) * columns != length(x)) fail("'by' has %.0f elements; it needs one for each of the %.0f in 'x'", rows, length(x))
  slices(x, (groups$count + 1) * columns, rows, groups = groups$codes, columns = columns)
}

with_values <- function(input, x) {
  input$x <- x
  input
}

# Takes one value per slice, and returns that of each element.
per_element <- function(input, values) {
  if (!is.null(input$groups)) return(c(matrix(values, ncol = input$columns)[as.integer(input$groups) + 1L, ]))
  if (input$by_row || input$count == 1) values else rep(values, each = input$length)
}

# Returns statistic(input), which has `width` values per slice. If missing values make most of them NA, only the others are computed.
skipping_incomplete <- function(input, na.rm, width, statistic) {
  complete <- if (!check_flag(na.rm, "na.rm") && is.matrix(input$x)) .Call(C_few_complete, input)
  if (is.null(complete)) return(statistic(input))
  result <- matrix(NA_real_, input$count, width)
  if (length(complete) > 0L) {
    x <- if (input$by_row) input$x[complete, , drop = FALSE] else input$x[, complete, drop = FALSE]
    result[complete, ] <- statistic(slices(x, length(complete), input$length, input$by_row))
  }
  dim(result) <- NULL
  result
}

# Returns a slices x probs vector. `empty` is the result for a slice without elements.
slice_quantiles <- function(input, probs, type, na.rm, empty = NA_real_) {
  result <- skipping_incomplete(input, na.rm, length(probs), function(part) .Call(C_quantiles, part, probs, type, na.rm, empty))
  if (is.integer(result) && !is.null(input$groups)) result[c(FALSE, tabulate(input$groups, input$count / input$columns - 1) == 0L)] <- NA
  result
}

slice_iqrs <- function(input, type, na.rm) {
  quartiles <- as.double(slice_quantiles(input, c(0.25, 0.75), check_type(type), na.rm))
  lower <- seq_len(input$count)
  quartiles[input$count + lower] - quartiles[lower]
}

# `type` selects the median of the distances: 7 is the usual one, 10 the lower and 11 the higher.
slice_mads <- function(input, center, constant, na.rm, type = 7L) {
  constant <- check_number(constant, "constant")
  if (is.null(center) && type == 7L) {
    result <- skipping_incomplete(input, na.rm, 1L, function(part) .Call(C_robust, part, 0L, 0, na.rm))
  } else {
    if (is.null(center)) center <- slice_quantiles(input, 0.5, 7L, na.rm)
    distances <- abs(as.double(input$x) - per_element(input, as.double(center)))
    result <- slice_quantiles(with_values(input, distances), 0.5, type, na.rm)
    # na.rm removes missing elements, but not the undefined distance of an infinite element from an infinite center.
    if (na.rm && any(is.infinite(center))) {
      undefined <- is.na(distances) & !is.na(input$x)
      result[slice_quantiles(with_values(input, undefined), 1, 7L, TRUE) %in% 1] <- NA
    }
  }
  result[is.na(result)] <- NA
  constant * result
}

tie_codes <- c(average = 0L, min = 1L, max = 2L, dense = 3L, first = 4L)
tie_methods <- c(names(tie_codes), "last", "random")

# Missing values get NA. Ranks are integers, except averages and those of long vectors.
slice_ranks <- function(input, ties.method, transposes = FALSE) {
  ties.method <- check_choice(ties.method, "ties.method", tie_methods)
  ranks <- function(ties, of = input, transposed = transposes) .Call(C_ranks, of, tie_codes[[ties]], transposed)
  result <- switch(ties.method,
    last = ranks("min") + ranks("max") - ranks("first"),
    random = ranks("first", with_values(input, ranks("dense", transposed = FALSE) + runif(length(input$x), 0, 0.5))),
    ranks(ties.method)
  )
  if (ties.method == "average" || input$length > .Machine$integer.max) result else as.integer(result)
}

# Returns a slices x k matrix of indices.
slice_top_indices <- function(input, k, decreasing) {
  k <- min(check_count(k, "k", 0), input$length)
  # Every group gets k places, so a k that means "all" would exhaust memory.
  if (!is.null(input$groups) && k * input$count > input$length) k <- min(k, max(0L, tabulate(input$groups, input$count - 1)))
  matrix(.Call(C_top_indices, input, k, check_flag(decreasing, "decreasing")), input$count, k)
}
