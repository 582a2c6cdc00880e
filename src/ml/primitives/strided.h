/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * strided.h - the CPU implementation of the primitives (spiraltorch/primitives.h), on strided arrays. It knows nothing about tapes.
 *
 * These functions do not allocate or validate. Arrays are broadcast to the shape of a call as in NumPy. Results do not depend on the number
 * of threads or on the instruction set.
 */
#ifndef ST_PRIMITIVES_STRIDED_H
#define ST_PRIMITIVES_STRIDED_H

#include "base/resources.h"
#include "primitives/typed_kernels.h"

typedef struct st_ndarray {
    char *data; /* the element whose coordinates are all 0 */
    st_dtype dtype;
    int32_t axes;
    int64_t shape[ST_TENSOR_AXES];
    int64_t strides[ST_TENSOR_AXES]; /* in elements; may be 0 or negative */
    /* For callers that keep arrays on GPUs; these kernels ignore it. Unless device is NULL, it has a copy of the block that data is in. */
    struct st_accelerator *device;
    void *block;
    size_t block_bytes;
} st_ndarray;

/* ---- layouts, in layout.c ---- */

void st_strided_contiguous(st_ndarray *array, void *data, st_dtype dtype, int32_t axes, const int64_t *shape);

static inline int64_t st_strided_count(const st_ndarray *array) {
    int64_t count = 1;
    for (int32_t axis = 0; axis < array->axes; axis++) count *= array->shape[axis];
    return count;
}

static inline void st_strided_append_axis(st_ndarray *array, int64_t size, int64_t stride) {
    array->shape[array->axes] = size;
    array->strides[array->axes++] = stride;
}

/* Moves an axis behind all others. */
void st_strided_move_last(st_ndarray *array, int32_t axis);

/* The first of the axes below `end` that has the largest absolute stride. */
int32_t st_strided_slowest_axis(const st_ndarray *array, int32_t end);

/* Broadcasts the shape (*axes, shape) with another one, in place. Returns 0 and changes nothing if they are incompatible. */
int st_broadcast_shapes(int32_t *axes, int64_t *shape, int32_t other_axes, const int64_t *other);

/* Whether the byte ranges of two arrays intersect. */
int st_strided_may_overlap(const st_ndarray *a, const st_ndarray *b);

/* Whether two positions of an array may refer to the same element. */
int st_strides_may_repeat(int32_t axes, const int64_t *shape, const int64_t *strides);
static inline int st_strided_may_repeat(const st_ndarray *x) { return st_strides_may_repeat(x->axes, x->shape, x->strides); }

/* Whether both arrays have the same dtype, and the same element at every position. */
int st_strided_is_same(const st_ndarray *a, const st_ndarray *b);

/* ---- elementwise, in map.c ---- */

enum { ST_FORWARD = -1 };

typedef struct st_map_call {
    int32_t op;
    int32_t derivative; /* ST_FORWARD, or the operand whose gradient to compute */
    st_dtype type;      /* the compute type */
    int32_t axes;
    const int64_t *shape;
    const st_ndarray *operands[ST_KERNEL_OPERANDS]; /* NULL where the kernel does not read one */
    st_dtype through[ST_KERNEL_OPERANDS];           /* a dtype to round the operand to first, or 0 */
    const st_ndarray *out;                          /* may be an operand (st_strided_is_same), but must not otherwise overlap one */
    int add; /* add to `out`, summing over its broadcast axes; it must be contiguous and of the compute type */
} st_map_call;

void st_strided_map(const st_resources *resources, const st_map_call *call);

/* Converts and broadcasts `from` into `to`, which must not overlap it. */
void st_strided_copy(const st_resources *resources, const st_ndarray *from, const st_ndarray *to);

/* Fills a contiguous array with start + i * step. Both point to numbers of `type`, which is ST_I64 or ST_F64. */
void st_strided_arange(const st_resources *resources, st_dtype type, const void *start, const void *step, const st_ndarray *out);

/* ---- reductions and scans, in reduce.c and scan.c ---- */

/* Reduces the axes whose bits are set, into contiguous memory of any dtype. Extremes need at least one element per result. */
void st_strided_reduce(const st_resources *resources, int32_t kind, const st_ndarray *x, uint32_t axes, st_dtype dtype, void *out);

/* A further kind of scan: out[i] = factors[i] * out[i - 1] + x[i]. The gradients of other scans have this form. */
enum { ST_SCAN_LINEAR = -1 };

/* Scans along an axis. kind is not ST_REDUCE_MAX or _MIN. All arrays have the same shape; factors is NULL except for ST_SCAN_LINEAR. */
void st_strided_scan(const st_resources *resources, int32_t kind, const st_ndarray *x, const st_ndarray *factors, int32_t axis, int reverse,
                     const st_ndarray *out);

/* ---- indexing, in take.c ---- */

/*
 * Indexed elements of an array. The element at a position lies index * stride elements behind that of `frame`. For example, x[:, i] of a
 * contiguous 5 x 7 matrix with 3 indices has a frame of shape (5, 3) and strides (7, 0), and an index of shape (3).
 */
typedef struct st_indexed {
    st_ndarray frame;
    st_ndarray index; /* i64 */
    int64_t size;     /* is added to a negative index */
    int64_t stride;
} st_indexed;

/* Returns 1 if all elements of an integer array are in [lowest, size). Otherwise stores one that is not in *bad. */
int st_strided_check_index(const st_resources *resources, const st_ndarray *index, int64_t lowest, int64_t size, int64_t *bad);

/* Adds index * stride to contiguous i64 offsets, after adding size to a negative index. */
void st_strided_add_offsets(const st_resources *resources, const st_ndarray *index, int64_t size, int64_t stride,
                            const st_ndarray *offsets);

/* `out` is contiguous memory. It and `source` have the dtype of the frame. */
void st_strided_take(const st_resources *resources, const st_indexed *indexed, void *out);
void st_strided_put(const st_resources *resources, int32_t kind, const st_indexed *indexed, const st_ndarray *source);

/* ---- searching, in positions.c ---- */

/* Returns the number of nonzero elements, and writes the coordinates of the first `capacity`. */
int64_t st_strided_nonzero(const st_resources *resources, const st_ndarray *x, int64_t capacity, int64_t *coordinates);

/* `sorted` is f32, f64 or i64, and x is converted to that. */
void st_strided_searchsorted(const st_resources *resources, const st_ndarray *sorted, const st_ndarray *x, int right, int64_t *out);

#endif
