/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* hyperbolic.c - stateless bindings: Poincare and Lorentz geometry, ranking losses, and the conjugate gradient solver. */
#include <string.h>

#include "common/handles.h"

/* ---- geometry --------------------------------------------------------------------------------------------------------- */

/* The operands of a geometry function. Each of up to three inputs is rows x cols. The output is rows x cols too, or one number per row. */
typedef struct arrays {
    int64_t rows, cols;
    double curvature;
    const void *in[3];
    void *out;
} arrays;

/*
 * The geometry functions that take one, two and three input arrays. Each entry is X(name, per_row, float function, double function), where
 * per_row is 1 if the result is one number per row, and 0 if it is a whole row.
 */
#define EACH_OF_ONE(X)                                                                                                                     \
    X(poincare_project, 0, st_poincare_project_f32, st_poincare_project_f64)                                                               \
    X(poincare_conformal_factor, 1, st_poincare_conformal_factor_f32, st_poincare_conformal_factor_f64)                                    \
    X(lorentz_from_poincare, 0, st_lorentz_from_poincare_f32, st_lorentz_from_poincare_f64)                                                \
    X(lorentz_to_poincare, 0, st_lorentz_to_poincare_f32, st_lorentz_to_poincare_f64)                                                      \
    X(lorentz_height, 1, st_lorentz_height_f32, st_lorentz_height_f64)
#define EACH_OF_TWO(X)                                                                                                                     \
    X(poincare_add, 0, st_poincare_add_f32, st_poincare_add_f64)                                                                           \
    X(poincare_exp, 0, st_poincare_exp_f32, st_poincare_exp_f64)                                                                           \
    X(poincare_log, 0, st_poincare_log_f32, st_poincare_log_f64)                                                                           \
    X(poincare_distance, 1, st_poincare_distance_f32, st_poincare_distance_f64)                                                            \
    X(poincare_gradient, 0, st_poincare_gradient_f32, st_poincare_gradient_f64)                                                            \
    X(lorentz_exp, 0, st_lorentz_exp_f32, st_lorentz_exp_f64)                                                                              \
    X(lorentz_log, 0, st_lorentz_log_f32, st_lorentz_log_f64)                                                                              \
    X(lorentz_distance, 1, st_lorentz_distance_f32, st_lorentz_distance_f64)                                                               \
    X(lorentz_gradient, 0, st_lorentz_gradient_f32, st_lorentz_gradient_f64)
#define EACH_OF_THREE(X)                                                                                                                   \
    X(poincare_transport, 0, st_poincare_transport_f32, st_poincare_transport_f64)                                                         \
    X(lorentz_transport, 0, st_lorentz_transport_f32, st_lorentz_transport_f64)

#define DEFINE_ONE(name, per_row, single, full)                                                                                            \
    static st_status name(const arrays *by, int is_double) {                                                                               \
        return is_double ? full(by->rows, by->cols, by->curvature, by->in[0], by->out)                                                     \
                         : single(by->rows, by->cols, by->curvature, by->in[0], by->out);                                                  \
    }
#define DEFINE_TWO(name, per_row, single, full)                                                                                            \
    static st_status name(const arrays *by, int is_double) {                                                                               \
        return is_double ? full(by->rows, by->cols, by->curvature, by->in[0], by->in[1], by->out)                                          \
                         : single(by->rows, by->cols, by->curvature, by->in[0], by->in[1], by->out);                                       \
    }
#define DEFINE_THREE(name, per_row, single, full)                                                                                          \
    static st_status name(const arrays *by, int is_double) {                                                                               \
        return is_double ? full(by->rows, by->cols, by->curvature, by->in[0], by->in[1], by->in[2], by->out)                               \
                         : single(by->rows, by->cols, by->curvature, by->in[0], by->in[1], by->in[2], by->out);                            \
    }
EACH_OF_ONE(DEFINE_ONE)
EACH_OF_TWO(DEFINE_TWO)
EACH_OF_THREE(DEFINE_THREE)

static const struct {
    const char *name;
    int32_t inputs, per_row;
    st_status (*run)(const arrays *by, int is_double);
} maps[] = {
#define ONE(name, per_row, single, full) {#name, 1, per_row, name},
#define TWO(name, per_row, single, full) {#name, 2, per_row, name},
#define THREE(name, per_row, single, full) {#name, 3, per_row, name},
    EACH_OF_ONE(ONE) EACH_OF_TWO(TWO) EACH_OF_THREE(THREE)};
enum { MAPS = sizeof maps / sizeof maps[0] };

/*
 * geometry(name, is_double, rows, cols, curvature, inputs, out): runs the function `name` of `maps` on the tuple of buffers `inputs`, and
 * writes to `out`. An input of None is passed as NULL, which functions such as poincare_exp take as the origin.
 */
static PyObject *geometry(PyObject *module, PyObject *arguments) {
    const char *name;
    int is_double, map = 0;
    long long rows, cols;
    arrays by = {.rows = 0};
    PyObject *inputs, *out;
    st_py_views views = {.count = 0};
    st_status status = ST_E_ARGUMENT;
    if (!PyArg_ParseTuple(arguments, "spLLdO!O:geometry", &name, &is_double, &rows, &cols, &by.curvature, &PyTuple_Type, &inputs, &out))
        return NULL;
    while (map < MAPS && strcmp(maps[map].name, name) != 0) map++;
    if (map == MAPS || PyTuple_Size(inputs) != maps[map].inputs)
        return PyErr_Format(PyExc_ValueError, "geometry: there is no %s of %zd arrays", name, PyTuple_Size(inputs));
    by.rows = rows;
    by.cols = cols;
    const size_t size = is_double ? sizeof(double) : sizeof(float);
    int is_ready = (by.out = st_py_views_open(&views, out, "out", maps[map].per_row ? rows : rows * cols, size, 1)) != NULL;
    for (int i = 0; i < maps[map].inputs && is_ready; i++) {
        PyObject *input = PyTuple_GetItem(inputs, i);
        if (input != Py_None) is_ready = (by.in[i] = st_py_views_open(&views, input, "input", rows * cols, size, 0)) != NULL;
    }
    if (is_ready) {
        Py_BEGIN_ALLOW_THREADS status = maps[map].run(&by, is_double);
        Py_END_ALLOW_THREADS
    }
    st_py_views_close(&views);
    if (!is_ready) return NULL;
    return st_py_none_if_ok(module, status);
}

/*
 * midpoint(rows, cols, curvature, x, weights, out): writes the weighted midpoint of the rows of x, which are points of the Poincare ball,
 * to `out`. weights may be None for equal weights. All buffers are float64.
 */
static PyObject *midpoint(PyObject *module, PyObject *arguments) {
    long long rows, cols;
    double curvature;
    PyObject *of_x, *of_weights, *of_out;
    st_py_views views = {.count = 0};
    st_status status = ST_OK;
    if (!PyArg_ParseTuple(arguments, "LLdOOO:midpoint", &rows, &cols, &curvature, &of_x, &of_weights, &of_out)) return NULL;
    const double *x = st_py_views_open(&views, of_x, "x", rows * cols, sizeof(double), 0), *weights = NULL;
    double *out = x == NULL ? NULL : st_py_views_open(&views, of_out, "out", cols, sizeof(double), 1);
    if (out != NULL && of_weights != Py_None) weights = st_py_views_open(&views, of_weights, "weights", rows, sizeof(double), 0);
    const int is_ready = out != NULL && (of_weights == Py_None || weights != NULL);
    if (is_ready) status = st_poincare_midpoint_f64(rows, cols, curvature, x, weights, out);
    st_py_views_close(&views);
    if (!is_ready) return NULL;
    return st_py_none_if_ok(module, status);
}

/* ---- rankings --------------------------------------------------------------------------------------------------------- */

/*
 * ranking(points, rows, cols, curvature, count, length, starts, positives, lists, gradients, losses): writes the ranking loss of each list
 * to `losses`, and its gradients to `gradients`. If `gradients` is None, returns (mean rank, mean average precision) instead.
 *
 * starts, positives and lists are the int64 arrays of st_ranking_lists (see ranking_loss.h): `count` lists with `length` indices in all.
 */
static PyObject *ranking(PyObject *module, PyObject *arguments) {
    st_py_state *state = st_py_state_of(module);
    long long rows, cols, count, length;
    double curvature;
    PyObject *points, *starts, *positives, *lists, *gradients, *losses;
    st_py_views views = {.count = 0};
    st_tensor *tensor = NULL;
    st_ranking_quality quality = {0};
    float *by_points = NULL, *by_lists = NULL;
    if (!PyArg_ParseTuple(arguments, "OLLdLLOOOOO:ranking", &points, &rows, &cols, &curvature, &count, &length, &starts, &positives, &lists,
                          &gradients, &losses))
        return NULL;
    st_ranking_lists by = {.struct_size = sizeof by, .count = count};
    float *data = st_py_views_open(&views, points, "points", rows * cols, sizeof(float), 0);
    int is_ready = data != NULL && (by.starts = st_py_views_open(&views, starts, "starts", count + 1, sizeof(int64_t), 0)) != NULL &&
                   (by.positives = st_py_views_open(&views, positives, "positives", count, sizeof(int64_t), 0)) != NULL &&
                   (by.rows = st_py_views_open(&views, lists, "rows", length, sizeof(int64_t), 0)) != NULL;
    if (is_ready && by.starts[count] != length) {
        PyErr_Format(PyExc_ValueError, "starts: end at %lld; there are %lld rows", (long long)by.starts[count], length);
        is_ready = 0;
    }
    if (is_ready && gradients != Py_None)
        is_ready = (by_points = st_py_views_open(&views, gradients, "gradients", length * cols, sizeof(float), 1)) != NULL &&
                   (by_lists = st_py_views_open(&views, losses, "losses", count, sizeof(float), 1)) != NULL;
    st_py_context *context = is_ready ? st_py_context_enter_here(state) : NULL;
    st_status status = ST_OK;
    if (context != NULL) {
        st_context *engine = st_py_context_engine(context);
        Py_BEGIN_ALLOW_THREADS status = st_tensor_view(engine, rows, cols, cols, data, &tensor);
        if (status == ST_OK)
            status = by_points != NULL ? st_ranking_loss(engine, tensor, curvature, &by, by_points, by_lists)
                                       : st_ranking_evaluate(engine, tensor, curvature, &by, &quality);
        st_tensor_destroy(tensor);
        Py_END_ALLOW_THREADS if (status != ST_OK) st_py_raise(state, status);
    }
    st_py_views_close(&views);
    if (context == NULL || st_py_context_leave(context) < 0 || status != ST_OK) return NULL;
    if (by_points != NULL) Py_RETURN_NONE;
    return Py_BuildValue("dd", quality.mean_rank, quality.mean_average_precision);
}

/* ---- conjugate gradients ---------------------------------------------------------------------------------------------- */

typedef struct linear_system {
    PyObject *matrix, *preconditioner;
    Py_ssize_t size;
} linear_system;

/* Calls the Python function map(from, to) on two memoryviews of `size` doubles, which are valid only during the call. It must fill `to`. */
static st_status multiply(PyObject *map, Py_ssize_t size, const double *from, double *to) {
    const Py_ssize_t bytes = size * (Py_ssize_t)sizeof(double);
    PyObject *in = PyMemoryView_FromMemory((char *)from, bytes, PyBUF_READ), *out = PyMemoryView_FromMemory((char *)to, bytes, PyBUF_WRITE);
    PyObject *answer = in == NULL || out == NULL ? NULL : PyObject_CallFunctionObjArgs(map, in, out, NULL);
    /*
     * Release both views, so that Python code that kept one cannot reach the solver's memory later. If a view cannot be released because
     * another object still uses its buffer, the call fails.
     */
    for (int i = 0; i < 2; i++) {
        PyObject *view = i == 0 ? in : out, *closed = view == NULL || answer == NULL ? NULL : PyObject_CallMethod(view, "release", NULL);
        if (closed == NULL) Py_CLEAR(answer);
        Py_XDECREF(closed);
        Py_XDECREF(view);
    }
    Py_XDECREF(answer);
    return answer == NULL ? ST_E_STATE : ST_OK;
}

static st_status multiply_matrix(void *user, const double *from, double *to) {
    const linear_system *by = user;
    return multiply(by->matrix, by->size, from, to);
}

static st_status multiply_preconditioner(void *user, const double *from, double *to) {
    const linear_system *by = user;
    return multiply(by->preconditioner, by->size, from, to);
}

/*
 * solve(matrix, preconditioner, b, x, size, tolerance, iterations): solves matrix * x = b by conjugate gradients, and updates x in place.
 * matrix and preconditioner are callbacks as for `multiply`; the latter may be None. Returns (iterations, residual, converged).
 */
static PyObject *solve(PyObject *module, PyObject *arguments) {
    linear_system by;
    PyObject *of_b, *of_x;
    double tolerance;
    long long iterations, size;
    st_py_views views = {.count = 0};
    st_conjugate_gradient *solver = NULL;
    st_solving solving = {.struct_size = sizeof solving};
    if (!PyArg_ParseTuple(arguments, "OOOOLdL:solve", &by.matrix, &by.preconditioner, &of_b, &of_x, &size, &tolerance, &iterations))
        return NULL;
    by.size = (Py_ssize_t)size;
    const double *b = st_py_views_open(&views, of_b, "b", size, sizeof(double), 0);
    double *x = b == NULL ? NULL : st_py_views_open(&views, of_x, "x", size, sizeof(double), 1);
    st_status status = x == NULL ? ST_E_ARGUMENT : st_conjugate_gradient_create(NULL, size, tolerance, iterations, &solver);
    if (status == ST_OK)
        status = st_conjugate_gradient_solve(solver, multiply_matrix, by.preconditioner == Py_None ? NULL : multiply_preconditioner, &by, b,
                                             x, &solving);
    st_conjugate_gradient_destroy(solver);
    st_py_views_close(&views);
    if (PyErr_Occurred()) return NULL;
    if (status != ST_OK && status != ST_E_CONVERGENCE) return st_py_raise(st_py_state_of(module), status);
    return Py_BuildValue("LdN", (long long)solving.iterations, solving.residual, PyBool_FromLong(status == ST_OK));
}

PyMethodDef st_py_points_functions[] = {
    {"geometry", geometry, METH_VARARGS, "One of the maps of spiraltorch.poincare and spiraltorch.lorentz, by its name."},
    {"midpoint", midpoint, METH_VARARGS, "What spiraltorch.poincare.midpoint finds."},
    {"ranking", ranking, METH_VARARGS, "Implements spiraltorch.zspace.ranking_loss and ranking_quality."},
    {"solve", solve, METH_VARARGS, "Implements spiraltorch.zspace.conjugate_gradient."},
    {NULL, NULL, 0, NULL}};
