\name{st_median}
\alias{st_median}
\alias{st_quantile}
\alias{st_mad}
\alias{st_iqr}
\alias{st_trimmed_mean}
\title{Medians, Quantiles and Spreads of a Vector or Its Groups}
\description{Fast versions of \code{\link{median}}, \code{\link{quantile}}, \code{\link{mad}}, \code{\link{IQR}} and the trimmed \code{\link{mean}}.}
\usage{
st_median(x, na.rm = FALSE, by = NULL, frame = FALSE)
st_quantile(x, probs = seq(0, 1, 0.25), na.rm = FALSE, names = TRUE,
            type = 7, digits = 7, by = NULL, frame = FALSE)
st_mad(x, center = NULL, constant = 1.4826, na.rm = FALSE, low = FALSE,
       high = FALSE, by = NULL, frame = FALSE)
st_iqr(x, na.rm = FALSE, type = 7, by = NULL, frame = FALSE)
st_trimmed_mean(x, trim = 0.1, na.rm = FALSE, by = NULL, frame = FALSE)
}
\arguments{
  \item{x}{a numeric, logical, \code{Date}, \code{POSIXct} or \code{difftime} vector. An unknown numeric class is read with
    \code{as.double} and \code{is.na}, and gives plain numbers. It is an error if its \code{xtfrm} or \code{median} method disagrees.}
  \item{na.rm}{whether to remove \code{NA} and \code{NaN}. Otherwise they make the result \code{NA}, or without groups, are an error in
    \code{st_quantile} and \code{st_iqr}.}
  \item{by}{a factor, another vector of keys, or a list of them. It has one key per element of \code{x}, or per row of a matrix, whose
    columns are then summarized separately. Elements whose key is \code{NA} are left out. The keys of a list are joined by dots in
    the names, and \code{" #1"} is added where different keys would give the same name. Keys are compared by value.}
  \item{frame}{whether to return a data frame, which is faster for many groups.}
  \item{probs}{probabilities from 0 to 1, without \code{NA}.}
  \item{names, digits}{whether to name the quantiles, and the precision of these names.}
  \item{type}{the method, 1 to 9, as in \code{\link{quantile}}. Types 1 to 3 correspond to \code{fuzz = 0} in the versions of \R that
    have this argument.}
  \item{center}{the number from which distances are measured. The default is the median.}
  \item{constant}{the scale factor.}
  \item{low, high}{whether to take the lower or the higher of the two middle distances.}
  \item{trim}{the fraction to remove at each end, less than 0.5.}
}
\value{
  Without \code{by}, what the base function returns, except that quantiles of types other than 1 and 3 are always doubles. With \code{by},
  a vector with one element per level. Several probabilities, and the columns of a matrix, each add a dimension, in this order.
  Results for data.table's \code{IDate} are whole days.

  With \code{frame = TRUE}, a data frame with a row for each key that occurs. The keys come first, with their classes, and with the names in
  \code{by} or else \code{group}. A column follows for each probability and column of \code{x}. Rows are sorted by the first key, then by
  the next, and strings as in the C locale. Without \code{by}, there is one row.
}
\seealso{\link{spiraltorch-package} for threads.}
\examples{
st_median(c(4, 1, NA, 9), na.rm = TRUE)
st_quantile(iris$Sepal.Length, c(0.1, 0.9), by = iris$Species)
st_mad(as.matrix(iris[1:4]), by = iris$Species)
st_median(mtcars$mpg, by = mtcars[c("cyl", "am")], frame = TRUE)
st_iqr(precip)
st_trimmed_mean(precip, 0.2)
}
