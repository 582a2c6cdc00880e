/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* embedding.h - the bindings for spiraltorch.embed and Embedding. Nodes are integer indices, and points are a spiraltorch.Array. */
#ifndef ST_PY_EMBEDDING_H
#define ST_PY_EMBEDDING_H

#include "common/binding.h"

/*
 * embed(pairs, nodes, dim, epochs, seed, test, progress): returns the points and a dict of quality metrics. pairs is an int64 buffer of
 * alternating child and parent indices.
 */
PyObject *st_py_embed(PyObject *module, PyObject *arguments);

/* nearest(points, node, k): returns the k nearest neighbors of a node, as a list of (node index, distance) tuples. */
PyObject *st_py_embedding_nearest(PyObject *module, PyObject *arguments);

/* distance(points, a, b). */
PyObject *st_py_embedding_distance(PyObject *module, PyObject *arguments);

/* place(points, kin): returns the points with one more appended, close to the nodes in the int64 buffer kin. */
PyObject *st_py_embedding_place(PyObject *module, PyObject *arguments);

/* row(points, node, separator): formats a point with the fewest digits that round-trip. */
PyObject *st_py_embedding_row(PyObject *module, PyObject *arguments);

#endif
