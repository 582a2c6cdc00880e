/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* documents.h - the docstrings of the functions that are written in C: signatures, shapes, dtypes, errors and examples. */
#ifndef ST_PY_DOCUMENTS_H
#define ST_PY_DOCUMENTS_H

#define ST_PY_DOC_TOPK                                                                                                           \
    "topk(x, k, dim=-1, largest=True, sorted=True, *, nan=None, lengths=None, device='auto', out=None, axis=..., "               \
    "offsets=None, by=None)\n--\n\n"                                                                                             \
    "The k largest elements along an axis, and where they are.\n\n"                                                              \
    "x: an array of 1 to 8 axes, of NumPy, torch or a library with DLPack, a buffer, a list, or a column or table of pandas,\n"  \
    "    polars, Arrow or xarray, which give NumPy results; floats, integers of 8 to 64 bits or times; any strides. It is read\n"\
    "    where it lies, and rows whose elements do not lie side by side by way of a block of at most some MiB.\n"                \
    "    Masked elements are omitted; if a row has fewer than k others, the rest of its values are masked, with index -1.\n"     \
    "k: how many, at most the length of the axis. dim, or axis: the axis; None takes x as one row, in C order. A data frame\n"   \
    "    needs it, unless it is grouped: 0 selects from each column, and 1 from each row.\n"                                     \
    "largest=False: the smallest. sorted=False: the same elements by ascending index.\n"                                         \
    "nan: where NaN ranks: 'greatest' (as torch), 'least', 'last' (after all numbers, as NumPy) or 'error'. On the CPU, 'omit'\n"\
    "    leaves NaN, NaT and nulls out, and pads all short rows with index -1 and NaN, NaT, or 0 for integers. The default\n"    \
    "    is 'last' for a table: a column or frame of pandas, polars, Arrow, DuckDB or Dask, or a DataArray. Else 'greatest'.\n"  \
    "lengths: how many elements of each row count: integers, of the shape of x without the axis. A row of fewer\n"               \
    "    than k ends in index -1 and value 0.\n"                                                                                 \
    "offsets: selects from each group x[offsets[i]:offsets[i + 1]] of 1-D values. The results have shape (groups, k), and\n"     \
    "    indices count within the group. An Arrow list column is treated the same way. Short groups, also those of by, are\n"    \
    "    padded with index -1, and in NumPy results with NaN or NaT; integers and tensors with 0.\n"                             \
    "by: one key per element, in any order, or a list of such columns. Returns Grouped(keys, values, indices): the distinct\n"   \
    "    keys in order of first appearance (a tuple of arrays for a list), and results of shape (groups, k) whose indices are\n" \
    "    positions in x. For the rows of a table, or the axis dim of an array, (groups, k) takes the place of that axis.\n"      \
    "device: where it runs: 'auto', or an id of devices(). out: arrays to fill, (values, indices); one may be None.\n\n"         \
    "Returns TopK(values, indices), new arrays of x's library, or of NumPy for what it views: x's dtype and int64, with\n"       \
    "k in place of the axis.\n"                                                                                                  \
    "Equal values come lowest index first, the same on every device and for every number of threads.\n\n"                        \
    "ValueError and TypeError name the argument; Error: a NaN under nan='error', or a device that cannot run.\n"                 \
    "Thread-safe; other Python threads run meanwhile.\n\n"                                                                       \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> x = numpy.array([[3., 1., 4., 1.], [5., 9., 2., 6.]])\n"                                                                \
    ">>> values, indices = spiraltorch.topk(x, 2)\n"                                                                             \
    ">>> values.tolist(), indices.tolist()\n"                                                                                    \
    "([[4.0, 3.0], [9.0, 6.0]], [[2, 0], [1, 3]])\n"                                                                             \
    ">>> spiraltorch.topk(x, 1, dim=0, largest=False).values.tolist()\n"                                                         \
    "[[3.0, 1.0, 2.0, 1.0]]\n"

#define ST_PY_DOC_TOP_K                                                                                                          \
    "top_k(x, k, /, *, axis=-1, mode='largest', sorted=True, nan=None)\n--\n\n"                                                  \
    "topk as the draft of the Array API standard spells it, which may still change: mode is 'largest' or 'smallest'.\n"          \
    "sorted and nan are those of topk.\n\n"                                                                                      \
    "Returns TopK(values, indices) as topk does, with its errors; axis=None takes x as one row.\n\n"                             \
    ">>> import array, spiraltorch\n"                                                                                            \
    ">>> spiraltorch.top_k(array.array('d', [2, 7, 1, 8]), 2, mode='smallest').indices.tolist()\n"                               \
    "[2, 0]\n"

#define ST_PY_DOC_MIDK                                                                                                           \
    "midk(x, k, dim=-1, sorted=True, *, nan=None, lengths=None, device='auto', out=None, axis=...)\n--\n\n"                      \
    "The k middle elements along an axis, ascending: those from rank (n - k) // 2 on. k=1 is the lower median.\n\n"              \
    "n counts NaN, but not masked elements or those beyond lengths. The arguments are as in rank_window, except that a\n"        \
    "table with missing values raises ValueError unless nan is given.\n\n"                                                       \
    "Returns TopK(values, indices), with k in place of the axis, and raises what topk raises.\n\n"                               \
    ">>> import array, spiraltorch\n"                                                                                            \
    ">>> spiraltorch.midk(array.array('i', [40, 10, 30, 20]), 2).values.tolist()\n"                                              \
    "[20, 30]\n"

#define ST_PY_DOC_BOTTOMK                                                                                                        \
    "bottomk(x, k, dim=-1, sorted=True, *, nan=None, lengths=None, device='auto', out=None, axis=..., "                          \
    "offsets=None, by=None)\n--\n\n"                                                                                             \
    "The k smallest elements along an axis, ascending. It is topk with largest=False, which documents the arguments.\n\n"        \
    "Returns TopK(values, indices), or Grouped with by, and raises what topk raises.\n\n"                                        \
    ">>> import array, spiraltorch\n"                                                                                            \
    ">>> spiraltorch.bottomk(array.array('i', [40, 10, 30, 20]), 2).indices.tolist()\n"                                          \
    "[1, 3]\n"

#define ST_PY_DOC_2D                                                                                                             \
    "x: two axes, rows and columns; k: at most the columns. All else as in topk.\n\n"                                            \
    "Returns TopK(values, indices) of rows x k, and raises what topk raises.\n\n"                                                \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> x = numpy.array([[5, 3, 8, 1, 9], [2, 2, 7, 0, 4]], dtype='int32')\n"

#define ST_PY_DOC_TOPK2D                                                                                                         \
    "topk2d(x, k, *, sorted=True, nan=None, lengths=None, device='auto', out=None)\n--\n\n"                                      \
    "The k largest elements of each row.\n\n" ST_PY_DOC_2D                                                                       \
    ">>> spiraltorch.topk2d(x, k=2).indices.tolist()\n"                                                                          \
    "[[4, 2], [2, 4]]\n"

#define ST_PY_DOC_MIDK2D                                                                                                         \
    "midk2d(x, k, *, sorted=True, nan=None, lengths=None, device='auto', out=None)\n--\n\n"                                      \
    "The k middle elements of each row, ascending: ranks (n - k) // 2 and on; k=1 is the lower median.\n\n" ST_PY_DOC_2D         \
    ">>> spiraltorch.midk2d(x, k=1).values.tolist()\n"                                                                           \
    "[[5], [2]]\n"

#define ST_PY_DOC_BOTTOMK2D                                                                                                      \
    "bottomk2d(x, k, *, sorted=True, nan=None, lengths=None, device='auto', out=None)\n--\n\n"                                   \
    "The k smallest elements of each row, ascending.\n\n" ST_PY_DOC_2D                                                           \
    ">>> spiraltorch.bottomk2d(x, k=2).values.tolist()\n"                                                                        \
    "[[1, 3], [0, 2]]\n"

#define ST_PY_DOC_RANK_WINDOW                                                                                                    \
    "rank_window(x, lo, hi, dim=-1, descending=False, sorted=True, *, nan=None, lengths=None, device='auto', "                   \
    "out=None, axis=..., offsets=None, by=None)\n--\n\n"                                                                         \
    "The elements of ranks lo to hi, hi left out, along an axis, as a sort would place them.\n\n"                                \
    "lo, hi: 0 <= lo <= hi <= the length of the axis; descending=True counts ranks from the largest. All else as in topk,\n"     \
    "    except that nan cannot be 'omit'.\n\n"                                                                                  \
    "Returns TopK(values, indices), with hi - lo in place of the axis, and raises what topk raises.\n\n"                         \
    ">>> import array, spiraltorch\n"                                                                                            \
    ">>> spiraltorch.rank_window(array.array('i', [40, 10, 30, 20]), 1, 3).values.tolist()\n"                                    \
    "[20, 30]\n"

#define ST_PY_DOC_BAND_COMPACT                                                                                                   \
    "band_compact(x, lower, upper, dim=-1, *, device='auto', axis=...)\n--\n\n"                                                  \
    "The elements with lower <= x <= upper along an axis, in index order.\n\n"                                                   \
    "x, dim, axis, device: as in topk. lower, upper: numbers, or times for times (UTC if they have no zone);\n"                  \
    "infinities leave an end open, NaN is a ValueError, and for "                                                                 \
    "lower above upper nothing matches. NaN in x never matches. The bounds of float dtypes are rounded to them.\n\n"             \
    "Returns Band(values, indices, counts): counts have the shape of x without the axis; values and indices (along the\n"        \
    "axis) have one axis, with the rows one after the other. Raises what topk raises.\n\n"                                       \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> x = numpy.array([[1., 5., 3.], [7., 2., 9.]], dtype='float32')\n"                                                       \
    ">>> band = spiraltorch.band_compact(x, 2, 5)\n"                                                                             \
    ">>> band.values.tolist(), band.indices.tolist(), band.counts.tolist()\n"                                                    \
    "([5.0, 3.0, 2.0], [1, 2, 1], [2, 1])\n"

#define ST_PY_DOC_STREAM_TOPK                                                                                                    \
    "stream_topk(chunks, k, largest=True, sorted=True, *, nan=None)\n--\n\n"                                                     \
    "The k largest elements of a row that comes in chunks, in memory for k elements.\n\n"                                        \
    "chunks: an iterable of arrays with one axis and one dtype, of any lengths; each is let go before the next is\n"             \
    "    asked for, but the first. k: at most the elements of all chunks. All else as in topk.\n\n"                              \
    "Returns TopK(values, indices) of k elements, of the first chunk's library, as topk of all chunks in one would;\n"           \
    "indices count from the first element of the first chunk. Raises what topk raises.\n\n"                                      \
    ">>> import array, spiraltorch\n"                                                                                            \
    ">>> chunks = (array.array('q', range(start, start + 1000)) for start in range(0, 5000, 1000))\n"                            \
    ">>> spiraltorch.stream_topk(chunks, 3).values.tolist()\n"                                                                   \
    "[4999, 4998, 4997]\n"

#define ST_PY_DOC_MERGE                                                                                                          \
    "merge(parts, k, largest=None, sorted=True, nan=None, *, offsets=None)\n--\n\n"                                              \
    "The k largest elements of a whole, from selections of its parts; in any order, at once or one after the other.\n\n"         \
    "parts: pairs (values, indices) such as topk gives. They lie along the last axis, and may differ in its length. Index -1\n"  \
    "    is a missing place. At least one pair. Those on one GPU are merged there, and the result is sorted.\n"                 \
    "offsets: where each part begins in the whole, which is added to its indices; None: they are those of the whole.\n"          \
    "k: how many; where the parts have fewer, the rest is padded as a short group of topk is.\n"                                 \
    "largest, sorted, nan: as in topk, and as the parts were selected with. The defaults are True and 'greatest'. If the parts\n"\
    "    contradict one that is left out, ValueError names it: largest=False for the distances of nearest, and nan='last' for\n" \
    "    the top-k of a table's column. Plain pairs need not show their order, so give largest with them too.\n\n"               \
    "Returns TopK(values, indices), of the first part's library and dtype: what topk of the whole gives, where each part has\n"  \
    "its k largest elements, or all of them. Raises what topk raises.\n\n"                                                       \
    ">>> import array, spiraltorch\n"                                                                                            \
    ">>> here, there = array.array('d', [4.0, 9.0]), array.array('d', [7.0, 5.0])\n"                                              \
    ">>> found = [spiraltorch.topk(part, 1) for part in (here, there)]\n"                                                        \
    ">>> spiraltorch.merge(found, 2, offsets=[0, 1000]).indices.tolist()\n"                                                       \
    "[1, 1000]\n"

#define ST_PY_DOC_QUANTILE                                                                                                       \
    "quantile(x, q, dim=..., *, method='linear', keepdim=False, nan=None, device='auto', axis=..., keepdims=..., "               \
    "weights=None, lengths=None, offsets=None, by=None)\n"                                                                       \
    "--\n\n"                                                                                                                     \
    "Quantiles along an axis, by selection in place of a sort.\n\n"                                                              \
    "x: as in topk. q: a number in 0 to 1, or a sequence or an array of them. dim, or axis: the axis, or a tuple of axes;\n"     \
    "    None takes all elements. So does the default, but a data frame of several columns needs dim, unless it is grouped.\n"   \
    "    keepdim=True, or keepdims=True, leaves 1 in place of each axis.\n"                                                      \
    "    x may also be a list of equally shaped arrays, which counts as axis 0. Masked elements are omitted.\n"                  \
    "lengths: as in topk, the number of leading elements to use in each row. An empty row gives NaN.\n"                          \
    "offsets, by: groups, as in topk. In the result, they take the place of the axis that is ranked. With by, returns\n"         \
    "    Grouped(keys, values, indices); indices has the first position of each value, or is None if method interpolates.\n"     \
    "weights: numbers from 0 on, shaped as x or as what is ranked. A quantile is then the least element up to which at\n"        \
    "    least q of the weight lies: the method inverted_cdf, and no other.\n"                                                   \
    "method: NumPy's names: linear, lower, higher, midpoint, nearest, inverted_cdf, averaged_inverted_cdf,\n"                    \
    "    closest_observation, interpolated_inverted_cdf, hazen, weibull, median_unbiased, normal_unbiased.\n"                    \
    "nan: a row with NaN gives NaN ('propagate'), is ranked without them ('omit'), or is an 'error'.\n"                          \
    "    The default is 'omit' for a table (see topk), and otherwise 'propagate'.\n"                                             \
    "    An axis without elements gives NaN or NaT with 'omit', if the result can hold it, and otherwise ValueError.\n\n"        \
    "Returns an array of x's library, with an axis for q before the others where q is a sequence: of x's dtype, or\n"            \
    "float64 where x has integers and the method can lie between two; rounded once, from double precision. Half-way\n"          \
    "between -inf and inf is nan. Raises what topk raises.\n\n"                                                                 \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> x = numpy.array([[4., 1., 3., 2.], [0., 8., 2., 6.]])\n"                                                                \
    ">>> spiraltorch.quantile(x, [0.25, 0.5], dim=1).tolist()\n"                                                                 \
    "[[1.75, 1.5], [2.5, 4.0]]\n"                                                                                                \
    ">>> spiraltorch.quantile(x, 0.5, dim=1, method='higher').tolist()\n"                                                        \
    "[3.0, 6.0]\n"

#define ST_PY_DOC_ROLLING_QUANTILE                                                                                               \
    "rolling_quantile(x, q, window, dim=-1, *, min_count=None, center=False, method='linear', axis=..., closed='right', "        \
    "times=None, by=None, min_periods=None, nan='omit')\n"                                                                       \
    "--\n\n"                                                                                                                     \
    "Quantiles of a window that moves along an axis, like pandas' rolling(window).quantile(q).\n\n"                              \
    "x: as in topk, on the CPU. q, method: as in quantile. Several quantiles share most of the work.\n"                          \
    "dim, or axis: the axis to move along. It is required for a data frame: 0 moves down its columns.\n"                         \
    "window: the number of elements. A window ends at its element or, with center=True, (window - 1) // 2 elements later.\n"     \
    "    With times, it is a duration such as '5min' or a timedelta, or a number for numeric times. 'expanding' takes\n"         \
    "    all elements so far. A tuple (starts, ends) gives one result for each slice x[start:end].\n"                            \
    "times: the time t of each element, sorted within each group. A window has the elements up to its own with a time in\n"      \
    "    (t - window, t], or with center=True all in (t - window / 2, t + window / 2]. For floats, the ends are rounded to\n"    \
    "    float64. An astropy Time is rounded to nanoseconds, and a Quantity as window is converted.\n"                           \
    "closed: which ends of that interval are included: 'right', 'left', 'both' or 'neither'.\n"                                  \
    "by: a key for each element, as in quantile. A window has only elements with its own key.\n"                                 \
    "min_count, or min_periods: NaN and masked elements are omitted, and a window with fewer remaining elements gives NaN.\n"    \
    "    The default is window for a number of elements, else 1. If the results are integers, all windows need that many.\n"     \
    "nan: only 'omit', so that the keywords of quantile can be passed here too.\n\n"                                             \
    "Returns an array of x's library and shape, with a leading axis for q if that is a sequence. Each value equals\n"            \
    "quantile(window, q, nan='omit') bit for bit. Raises ValueError for an invalid window or min_count, or for unsorted\n"       \
    "times, and what topk raises.\n\n"                                                                                           \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> spiraltorch.rolling_quantile(numpy.array([7., 2., 5., 9., 1.]), 0.75, 3).tolist()\n"                                    \
    "[nan, nan, 6.0, 7.0, 7.0]\n"

#define ST_PY_DOC_STREAM_QUANTILE                                                                                                \
    "stream_quantile(chunks, q, *, method='linear', nan=None)\n"                                                                 \
    "--\n\n"                                                                                                                     \
    "Quantiles of all elements of some chunks, in memory for a few MiB of them.\n\n"                                             \
    "chunks: arrays of one dtype, each of any shape: a list or another iterable that can be iterated several times, an\n"        \
    "    array itself, such as a memmap, or a function that opens the chunks anew for each time. A generator cannot.\n"          \
    "q, method, nan: as in quantile. The first chunk decides the default of nan. A data frame must have one column.\n\n"         \
    "Returns what quantile gives for all elements in one array, of the first chunk's library. Raises what topk raises;\n"        \
    "Error where a later pass meets other elements. QuantileSketch needs one pass alone, and is not exact.\n\n"                  \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> def read():\n"                                                                                                          \
    "...     return (numpy.arange(start, start + 1000.0) for start in range(0, 5000, 1000))\n"                                   \
    ">>> spiraltorch.stream_quantile(read, [0.5, 0.99]).tolist()\n"                                                              \
    "[2499.5, 4949.01]\n"

#define ST_PY_DOC_TRIMMED_MEAN                                                                                                   \
    "trimmed_mean(x, proportiontocut, dim=..., *, keepdim=False, nan=None, device='auto', axis=..., keepdims=...,\n"             \
    "             by=None)\n"                                                                                                    \
    "--\n\n"                                                                                                                     \
    "The mean along an axis without a share of the smallest and of the largest elements.\n\n"                                    \
    "proportiontocut: the share that goes at each end, at least 0 and below 0.5; of n elements int(share * n) go, as in\n"       \
    "    scipy.stats.trim_mean. x: as in topk. dim: one axis, or None for all elements. keepdim, nan, by: as in quantile.\n"     \
    "    Sums are compensated in double precision, and exact for integers.\n\n"                                                  \
    "Returns an array of x's library and dtype, float64 for integers. Raises what topk raises.\n\n"                              \
    ">>> import array, spiraltorch\n"                                                                                            \
    ">>> spiraltorch.trimmed_mean(array.array('d', [1, 2, 3, 4, 1000]), 0.2)\n"                                                  \
    "3.0\n"

#define ST_PY_DOC_NEAREST                                                                                                        \
    "nearest(queries, database, k, metric='l2', *, search=None, leave_out=None, device=None)\n"                                  \
    "--\n\n"                                                                                                                     \
    "Find the exact k nearest rows of a database for each query.\n\n"                                                            \
    "queries, database: arrays as in topk, with one row per vector, or lists of numbers, which are read as float64 (as bytes\n"  \
    "    for 'hamming'). 64-bit integers are copied to float64; one that would be rounded raises ValueError. A single query\n"   \
    "    may have one axis. Data frames and columns of embeddings work too; their column labels must agree, and for 'l2'\n"      \
    "    their units.\n"                                                                                                         \
    "metric: 'l2' (squared distance, smallest first), 'dot' or 'cosine' (similarity, largest first; 0 for a zero vector), or\n"  \
    "    'hamming' (differing bits, smallest first) for bits that are packed into uint8 or int8, as by numpy.packbits.\n"        \
    "search: the rows to search, or None for all. leave_out: the rows to exclude. Both take indices, a boolean mask, a list\n"   \
    "    with one of these per query, or a sparse matrix or tensor of shape (queries, rows), whose entries name the rows.\n"     \
    "    A stored False names none. A stored number 0 raises ValueError, as do integers that look like a mask. In an array,\n"   \
    "    -1 is padding, and is ignored.\n"                                                                                       \
    "    leave_out=numpy.arange(n)[:, None] excludes each query itself when a database is searched for its own rows.\n"          \
    "device: a GPU, such as 'cuda' or 'wgpu:0', that filters the rows; the results do not change. Each call uploads the\n"       \
    "    database; an Index keeps it on the device. None, 'cpu' and 'auto' use only the CPU.\n\n"                                \
    "Returns TopK(values, indices), float64 and int64, k per query, nearest first. Rows are ranked by sums in double\n"          \
    "precision. Ties go to the lowest index, on every machine and for any number of threads. A row at the distance NaN does\n"   \
    "not match. If fewer than k rows match, results are padded with index -1 and value NaN. The distance matrix is never\n"      \
    "stored. Errors are as in topk.\n\n"                                                                                         \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> database = numpy.array([[0, 0], [3, 4], [1, 1], [3, 4]], dtype='float32')\n"                                            \
    ">>> values, indices = spiraltorch.nearest(database[1], database, 3)\n"                                                      \
    ">>> values.tolist(), indices.tolist()\n"                                                                                    \
    "([0.0, 0.0, 13.0], [1, 3, 2])\n"

#define ST_PY_DOC_WITHIN                                                                                                         \
    "within(queries, database, radius, metric='l2', *, search=None, leave_out=None)\n"                                           \
    "--\n\n"                                                                                                                     \
    "All rows of a database that are near enough to each query.\n\n"                                                             \
    "radius: the farthest value, itself included: for 'l2' a squared distance, and for 'dot' and 'cosine' the least\n"           \
    "    similarity. All else as in nearest, which alone has device.\n\n"                                                        \
    "Returns Band(values, indices, counts): counts have a number for each query; values and indices have one axis, with the\n"   \
    "queries one after the other, each by ascending index. Raises what topk raises.\n\n"                                         \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> database = numpy.array([[0, 0], [3, 4], [1, 1]], dtype='float32')\n"                                                    \
    ">>> found = spiraltorch.within(database[:2], database, 2)\n"                                                                \
    ">>> found.values.tolist(), found.indices.tolist(), found.counts.tolist()\n"                                                 \
    "([0.0, 2.0, 0.0], [0, 2, 1], [2, 1])\n"

#define ST_PY_DOC_PRODUCT_TOPK                                                                                                   \
    "product_topk(x, weights, k, bias=None, *, search=None, leave_out=None)\n"                                                   \
    "--\n\n"                                                                                                                     \
    "The k greatest elements of each row of x @ weights.T + bias, without the others.\n\n"                                       \
    "x, weights: as queries and database in nearest; weights has a row for each output, as layers of torch keep it. bias: a\n"   \
    "    number for each output. All need the same dtype, but lists also go with float32.\n"                                     \
    "search, leave_out: the only outputs that compete, and those that do not, as in nearest.\n\n"                                \
    "Returns TopK(values, indices), float64 and int64, as nearest does with metric='dot'. But NaN ranks last and keeps its\n"    \
    "index, so that a diverged model shows. Raises what topk raises.\n\n"                                                        \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> weights = numpy.array([[1, 0], [0, 1], [1, 1]], dtype='float32')\n"                                                     \
    ">>> spiraltorch.product_topk(numpy.array([2, 3], dtype='float32'), weights, 2).indices.tolist()\n"                          \
    "[2, 1]\n"

#define ST_PY_DOC_SAMPLE                                                                                                         \
    "sample(logits, temperature=1, top_k=0, top_p=1, min_p=0, seed=None, step=0, *, leave_out=None, min_p_last=False, "          \
    "temperature_last=False, prompt=None, generated=None, logit_bias=None, repetition_penalty=1, frequency_penalty=0, "          \
    "presence_penalty=0)\n"                                                                                                      \
    "--\n\n"                                                                                                                     \
    "Draws the next token of each row of a language model's logits.\n\n"                                                         \
    "logits: floats of 1 to 8 axes, of which the last is the vocabulary; arrays as in topk.\n"                                   \
    "temperature: the logits are divided by it; 0 takes the largest, lowest token first. Of the tokens by rank,\n"               \
    "min_p keeps those at least min_p times as likely as the first; top_k the first top_k (0, -1: all); top_p then the\n"            \
    "    fewest that make up this share of what is left. min_p_last=True has min_p come last, as transformers does.\n"           \
    "temperature_last=True: the filters see temperature 1, as in llama.cpp.\n"                                                   \
    "seed: an integer, with which row i draws by (seed, i, step), or one for each row, which then draws the same in any\n"       \
    "    batch; None, for all or for one row, draws afresh. step: how many tokens were drawn before.\n"                          \
    "leave_out: tokens that are not to be drawn, or a list of them for each row. Booleans are a mask: one for each token,\n"     \
    "    True where it is not to be drawn. Sparse matrices, padding and masks of integers are treated as in nearest.\n"          \
    "prompt, generated: the tokens of each row so far, -1 for a missing place, for the penalties. logit_bias: a dict {token:\n"  \
    "    number}, or a list of one for each row. These come first, in the order of vLLM: a logit gets its bias; where its\n"      \
    "    token was in the prompt or generated, it is divided by repetition_penalty, or multiplied if it is not above 0; and\n"    \
    "    frequency_penalty is taken off for each time that it was generated, presence_penalty once.\n"                            \
    "Each option is a number, or an array with one for each row.\n\n"                                                            \
    "Returns Sample(tokens, logprobs), int64 and float64 of the shape of logits without the last axis. logprobs are of\n"        \
    "the distribution that is drawn from. The same on every machine and for every number of threads.\n"                          \
    "Error: a row has a NaN, or no token left to draw. Raises what topk raises.\n\n"                                             \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> logits = numpy.log([[0.5, 0.3, 0.15, 0.05], [0.1, 0.1, 0.2, 0.6]])\n"                                                   \
    ">>> spiraltorch.sample(logits, temperature=0).tokens.tolist()\n"                                                            \
    "[0, 3]\n"                                                                                                                   \
    ">>> tokens, logprobs = spiraltorch.sample(logits, top_p=0.8, seed=7)\n"                                                     \
    ">>> tokens.shape, logprobs.dtype\n"                                                                                         \
    "((2,), dtype('float64'))\n"

#define ST_PY_DOC_CANDIDATES                                                                                                     \
    "candidates(logits, temperature=1, top_k=0, top_p=1, min_p=0, *, leave_out=None, min_p_last=False, "                         \
    "temperature_last=False, prompt=None, generated=None, logit_bias=None, repetition_penalty=1, frequency_penalty=0, "          \
    "presence_penalty=0)\n"                                                                                                      \
    "--\n\n"                                                                                                                     \
    "What sample draws from: the tokens of each row that its filters keep, likeliest first, and their probabilities.\n\n"        \
    "All arguments are those of sample.\n\n"                                                                                     \
    "Returns Candidates(tokens, probabilities, counts): counts have the shape of logits without the last axis; tokens and\n"     \
    "probabilities have one axis, with the rows one after the other. Errors are those of sample.\n\n"    \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> logits = numpy.log([[0.5, 0.3, 0.15, 0.05], [0.1, 0.1, 0.2, 0.6]])\n"                                                   \
    ">>> kept = spiraltorch.candidates(logits, top_p=0.75)\n"                                                                    \
    ">>> kept.tokens.tolist(), kept.probabilities.round(3).tolist(), kept.counts.tolist()\n"                                     \
    "([0, 1, 3, 2], [0.625, 0.375, 0.75, 0.25], [2, 2])\n"

#define ST_PY_DOC_LOGPROBS                                                                                                       \
    "logprobs(logits, tokens)\n"                                                                                                 \
    "--\n\n"                                                                                                                     \
    "The natural logarithm of the probability that a model gives to tokens, by all of its logits, without any option.\n\n"       \
    "logits: as in sample. tokens: one for each row, of the shape of logits without the last axis, or several, in place of\n"    \
    "    that axis; -1 is a missing place.\n\n"                                                                                  \
    "Returns float64 of the shape of tokens, with nan where one is missing. Errors are those of sample.\n\n"                     \
    ">>> import numpy, spiraltorch\n"                                                                                            \
    ">>> logits = numpy.log([[0.5, 0.3, 0.2], [0.1, 0.8, 0.1]])\n"                                                               \
    ">>> numpy.exp(spiraltorch.logprobs(logits, [0, 1])).round(3).tolist()\n"                                                    \
    "[0.5, 0.8]\n"                                                                                                               \
    ">>> likeliest = spiraltorch.topk(logits, 2).indices\n"                                                                      \
    ">>> numpy.exp(spiraltorch.logprobs(logits, likeliest)).round(3).tolist()\n"                                                 \
    "[[0.5, 0.3], [0.8, 0.1]]\n"

#define ST_PY_DOC_SET_NUM_THREADS                                                                                                \
    "set_num_threads(threads, /)\n--\n\n"                                                                                        \
    "The most threads that one call uses, 1 to 4096, for calls that begin from now on.\n\n"                                      \
    "The default is ST_NUM_THREADS, or else the CPUs that the process may use, at most OMP_NUM_THREADS.\n"                       \
    "Results do not depend on it.\n\n"                                                                                           \
    ">>> import spiraltorch\n"                                                                                                   \
    ">>> spiraltorch.set_num_threads(2)\n"                                                                                       \
    ">>> spiraltorch.get_num_threads()\n"                                                                                        \
    "2\n"

#define ST_PY_DOC_GET_NUM_THREADS                                                                                                \
    "get_num_threads()\n--\n\n"                                                                                                  \
    "The most threads that one call uses.\n\n"                                                                                   \
    ">>> import spiraltorch\n"                                                                                                   \
    ">>> spiraltorch.get_num_threads() >= 1\n"                                                                                   \
    "True\n"

#define ST_PY_DOC_RELOAD                                                                                                         \
    "reload()\n--\n\n"                                                                                                           \
    "Reads the rules and the measured table again, SPIRAL_HEUR_K and its like and the state folder, for calls that begin\n"      \
    "from now on.\n\n"                                                                                                           \
    ">>> import spiraltorch\n"                                                                                                   \
    ">>> spiraltorch.reload()\n"

#endif
