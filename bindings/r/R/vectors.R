# SPDX-License-Identifier: AGPL-3.0-or-later
# Statistics of a vector, or of its groups.

# Calls statistic(slices), which returns `width` values per slice, and gives them a class with restore(values, x). The result is a vector
# for one statistic, and otherwise has the dimensions groups x width x columns, without those that do not apply. A frame has a column for
# each of width x columns, which is called `name` if nothing else names it.
summarize <- function(x, by, frame, name, statistic, restore, labels = NULL, width = 1L) {
  if (!check_flag(frame, "frame") && is.null(by)) {
    result <- statistic(slices(x, 1, length(x)))
    names(result) <- labels
    return(restore(result, x))
  }
  groups <- as_groups(by, if (frame) "frame" else "names")
  has_columns <- !is.null(by) && is.matrix(x) && length(groups$codes) == nrow(x)
  result <- group_statistics(unclass(x), groups, if (has_columns) ncol(x) else 1L, statistic, width)
  if (frame) {
    rows <- if (is.null(by)) 1L else groups$first
    labels <- column_names(labels, width, name)
    if (has_columns) labels <- matrix_labels(x, labels)
    dim(result) <- c(length(rows), length(labels))
    columns <- lapply(seq_along(labels), function(j) restore(result[, j], x))
    names(columns) <- labels
    return(keyed_frame(by, rows, columns))
  }
  kept <- c(TRUE, width != 1L, has_columns)
  if (sum(kept) == 1L) return(restore(structure(result, names = groups$labels), x))
  restore(array(result, c(groups$count, width, NCOL(x))[kept], list(groups$labels, labels, colnames(x))[kept]), x)
}

# Returns groups x width x columns values, without those of the slice of NA keys.
group_statistics <- function(x, groups, columns, statistic, width) {
  if (is.null(groups)) return(statistic(vector_slices(x, NULL)))
  result <- if (columns > 0L) statistic(vector_slices(x, groups, columns)) else logical()
  c(aperm(array(result, c(groups$count + 1, columns, width))[-1L, , , drop = FALSE], c(1L, 3L, 2L)))
}

matrix_labels <- function(x, labels) {
  columns <- column_names(colnames(x), ncol(x), "V")
  if (length(labels) == 1L) columns else sprintf("%s.%s", rep(columns, each = length(labels)), labels)
}

check_complete <- function(x) if (anyNA(x)) fail("'x' has missing values; set na.rm = TRUE to remove them")

st_median <- function(x, na.rm = FALSE, by = NULL, frame = FALSE) {
  # For a short vector, each further R function would take as long as the median.
  result <- if (is.null(by) && missing(frame)) .Call(C_median, x, na.rm)
  if (!is.null(result)) return(result)
  check_flag(na.rm, "na.rm")
  medians <- function(input) if (is.null(by) && !frame) .Call(C_median, input$x, na.rm) else slice_quantiles(input, 0.5, 7L, na.rm)
  summarize(as_numbers(x), by, frame, "median", medians, as_location)
}

st_quantile <- function(x, probs = seq(0, 1, 0.25), na.rm = FALSE, names = TRUE, type = 7, digits = 7, by = NULL, frame = FALSE) {
  probs <- check_probs(probs)
  type <- check_type(type)
  labels <- if (check_flag(names, "names")) percent_names(probs, digits)
  quantiles <- function(input) {
    result <- slice_quantiles(input, probs, type, na.rm)
    if (is.null(by) && !na.rm && anyNA(result)) check_complete(input$x)
    result
  }
  restore <- function(result, x) {
    storage.mode(result) <- if ((type == 1 || type == 3) && quantile_keeps_mode(x)) typeof(x) else "double"
    as_location(result, x)
  }
  summarize(as_numbers(x), by, frame, "quantile", quantiles, restore, labels, length(probs))
}

st_iqr <- function(x, na.rm = FALSE, type = 7, by = NULL, frame = FALSE) {
  iqrs <- function(input) {
    result <- slice_iqrs(input, type, na.rm)
    if (is.null(by) && !na.rm && is.na(result)) check_complete(input$x)
    result
  }
  summarize(as_numbers(x), by, frame, "iqr", iqrs, function(result, x) result)
}

st_mad <- function(x, center = NULL, constant = 1.4826, na.rm = FALSE, low = FALSE, high = FALSE, by = NULL, frame = FALSE) {
  if (check_flag(low, "low") + check_flag(high, "high") > 1L) fail("'low' and 'high' cannot both be TRUE")
  if (!is.null(center) && (length(center) != 1L || !(is.numeric(center) || is_time(center)))) fail("'center' must be NULL or one number")
  if (is_time(center) && !(inherits(center, class(x)[1L]) && identical(attr(center, "units"), attr(x, "units")))) {
    fail("'center' must have the class and units of 'x'")
  }
  if (!is.null(center)) center <- as.double(center)
  type <- c(7L, 10L, 11L)[1L + low + 2L * high]
  mads <- function(input) slice_mads(input, rep(center, input$count), constant, na.rm, type)
  summarize(as_numbers(x), by, frame, "mad", mads, as_spread)
}

st_trimmed_mean <- function(x, trim = 0.1, na.rm = FALSE, by = NULL, frame = FALSE) {
  trim <- check_number(trim, "trim")
  if (trim < 0 || trim >= 0.5) fail("'trim' must be at least 0 and less than 0.5")
  check_flag(na.rm, "na.rm")
  means <- function(input) {
    result <- .Call(C_robust, input, 2L, trim, na.rm)
    result[is.na(result)] <- NaN
    if (!na.rm && anyNA(result)) result[slice_quantiles(with_values(input, is.na(input$x)), 1, 7L, TRUE) %in% 1] <- NA
    result
  }
  summarize(as_numbers(x), by, frame, "trimmed_mean", means, as_location)
}

st_rank <- function(x, na.last = if (is.null(by)) TRUE else "keep", ties.method = "average", by = NULL) {
  input <- vector_slices(as_numbers(x, only_order = TRUE), as_groups(by, "codes"))
  keeps <- identical(na.last, "keep")
  if (!keeps && !is.null(by)) fail("'na.last' must be \"keep\" if there are groups")
  if (!keeps && !(is.logical(na.last) && length(na.last) == 1L)) fail("'na.last' must be TRUE, FALSE, NA or \"keep\"")
  result <- slice_ranks(input, ties.method)
  # The names of a zoo or xts matrix are those of its columns.
  if (length(names(x)) == length(result)) names(result) <- names(x)
  if (anyNA(input$groups)) result[is.na(input$groups)] <- NA
  if (keeps || !anyNA(result)) return(result)
  is_missing <- is.na(result)
  if (is.na(na.last)) return(result[!is_missing])
  places <- seq_len(sum(is_missing))
  is_dense <- check_choice(ties.method, "ties.method", tie_methods) == "dense"
  last_rank <- if (is_dense) max(0L, result, na.rm = TRUE) else sum(!is_missing)
  if (na.last) places <- places + last_rank else result <- result + length(places)
  result[is_missing] <- places
  result
}

st_topk <- function(x, k, decreasing = TRUE, by = NULL, frame = FALSE) {
  frame <- check_flag(frame, "frame")
  groups <- as_groups(by, if (frame) "frame" else "names")
  input <- vector_slices(as_numbers(x, only_order = TRUE), groups)
  indices <- slice_top_indices(input, k, decreasing)
  if (!is.null(by)) indices <- t(indices[-1L, , drop = FALSE])
  indices <- indices[!is.na(indices)]
  values <- elements_at(x, input$x, indices)
  if (frame) {
    column <- if (is.array(values) || inherits(values, "zoo")) as.vector(values) else unname(values)
    return(keyed_frame(by, indices, list(values = column, indices = indices)))
  }
  if (is.null(by)) return(list(values = values, indices = indices))
  list(values = values, indices = indices, groups = group_factor(by, groups, indices))
}

# Returns the groups of some rows as a factor, which is ordered if the only key is.
group_factor <- function(by, groups, rows) {
  if (is.factor(by)) return(unname(by[rows]))
  is_ordered <- is_key_list(by) && length(by) == 1L && is.ordered(by[[1L]])
  structure(groups$codes[rows], levels = groups$labels, class = c(if (is_ordered) "ordered", "factor"))
}
