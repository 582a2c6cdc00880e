# SPDX-License-Identifier: AGPL-3.0-or-later
# Checks of arguments. They prefer primitives, because dplyr and data.table make one short call per group.

# The class lets or_masked() tell a rejected argument from other errors.
fail <- function(...) stop(errorCondition(sprintf(...), class = c("spiraltorch_argument_error", "simpleError")))

check_flag <- function(value, name) {
  if (!is.logical(value) || length(value) != 1L || is.na(value)) fail("'%s' must be TRUE or FALSE", name)
  value
}

is_number <- function(value) is.numeric(value) && length(value) == 1L && is.finite(value)

check_number <- function(value, name) {
  if (!is_number(value)) fail("'%s' must be one finite number", name)
  as.double(value)
}

check_count <- function(value, name, lowest, highest = 2^52) {
  if (!is_number(value) || value != floor(value) || value < lowest || value > highest) {
    range <- if (missing(highest)) sprintf("of at least %d", lowest) else sprintf("from %d to %.0f", lowest, highest)
    fail("'%s' must be an integer %s", name, range)
  }
  as.double(value)
}

check_choice <- function(value, name, choices) {
  found <- if (is.character(value) && length(value) == 1L) pmatch(value, choices) else NA
  if (is.na(found)) fail("'%s' must be one of %s", name, toString(dQuote(choices, FALSE)))
  choices[found]
}

check_type <- function(type) check_count(type, "type", 1, 9)

# Allows the rounding errors that stats::quantile allows.
check_probs <- function(probs) {
  probs <- if (is.numeric(probs)) as.double(probs) else NA
  excess <- max(0, -probs, probs - 1)
  if (is.na(excess) || excess > 100 * .Machine$double.eps) fail("'probs' must be numbers from 0 to 1, without NA")
  if (excess > 0) pmax(0, pmin(1, probs)) else probs
}

check_no_dots <- function(...) {
  if (...length() == 0L) return()
  name <- c(...names(), "")[1L]
  fail("unused argument %s; see the help page", if (nzchar(name)) sQuote(name, FALSE) else "without a name")
}

# sprintf() is far quicker, and gives quantile()'s names unless there are 100 or more, or it would write an exponent.
percent_names <- function(probs, digits = 7L) {
  is_usual <- is_number(digits) && digits == 7 && getOption("OutDec") == "." && length(probs) > 0L && length(probs) < 100L
  if (is_usual && all(probs > 1e-5 | probs == 0)) sprintf("%.7g%%", 100 * abs(probs)) else names(quantile(0, probs, digits = digits))
}

.onUnload <- function(libpath) {
  .Call(C_close_session)
  library.dynam.unload("spiraltorch", libpath)
}
