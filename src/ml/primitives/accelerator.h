/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * accelerator.h - the primitives on a GPU, on strided arrays in device memory. It is the counterpart of strided.h, and is implemented once
 * for all GPU backends, in the subfolder gpu. It knows nothing about tapes.
 *
 * Calls append dispatches to the device's queue and return at once. They take effect in order, also across threads. st_accel_download and
 * st_accel_finish wait, and so does a call that checks indices after 256 others without a wait. All functions are thread-safe.
 *
 * Inputs are broadcast as in NumPy, and may overlap outputs in any way. An output must not address an element twice. Arrays may be empty,
 * and larger than one binding. Shapes are not validated. Two runs on one device give bit-identical results.
 *
 * Errors: ST_E_UNSUPPORTED if the device has no kernel for a call (an f64 or complex operand, a host-only operator, an index or a
 * position beyond 32 bits), in which case nothing has changed and the caller can compute on the host; ST_E_MEMORY; ST_E_DEVICE if the
 * device is lost.
 */
#ifndef ST_PRIMITIVES_ACCELERATOR_H
#define ST_PRIMITIVES_ACCELERATOR_H

#include "primitives/strided.h"
#include "spiraltorch/context.h"
#include "spiraltorch/device.h"
#include "spiraltorch/fft.h"
#include "spiraltorch/rank.h"
#include "spiraltorch/recording.h"

/* ---- devices ---- */

typedef struct st_accelerator st_accelerator;

/*
 * Finds a GPU by its id ("wgpu:0", "cuda:1") and opens it at first use. The context owns it, and the same device always gives the same
 * pointer. Errors: ST_E_DEVICE if there is no such device or it cannot run, ST_E_UNSUPPORTED if it is not a GPU, ST_E_MEMORY.
 */
st_status st_accel_open(st_context *context, const char *id, st_accelerator **device);

/*
 * The same, for a caller that only copies and multiplies float32 arrays. It does not refer to the CPU's conversion kernels, so a linker can
 * drop all CPU primitives, a megabyte, from a program that tunes matrix products.
 */
st_status st_accel_open_unconverted(st_context *context, const char *id, st_accelerator **device);

const st_device_info *st_accel_info(const st_accelerator *device);

/*
 * Waits for all queued work. If an index or label of one of the calling thread's calls was out of range, its element was skipped, and the
 * thread's next st_accel_finish or st_accel_download returns ST_E_RANGE. So does any thread's download of a buffer that depends on it.
 * gpu/accel_faults.h has the details.
 */
st_status st_accel_finish(st_accelerator *device);

typedef struct st_accel_counts {
    uint64_t dispatches, submissions, waits;
    uint64_t kernels;                /* compiled so far */
    uint64_t buffers;                /* allocated from the driver so far */
    uint64_t uploaded, downloaded;   /* bytes */
    uint64_t used_bytes, peak_bytes; /* in buffers that are taken, now and at most */
    uint64_t reserved_bytes;         /* in all buffers, including the idle ones of the pool */
} st_accel_counts;

void st_accel_count(st_accelerator *device, st_accel_counts *counts);

/* ---- memory ---- */

typedef struct st_accel_buffer st_accel_buffer;

/* Bytes per element on a device: 2 for f16 and bf16, 8 for i64 and u64, 0 for f64 and complex numbers, otherwise 4. */
static inline int64_t st_accel_size(st_dtype dtype) {
    if (dtype == ST_F16 || dtype == ST_BF16) return 2;
    return dtype == ST_F64 || dtype == ST_C64 || dtype == ST_C128 ? 0 : dtype == ST_I64 || dtype == ST_U64 ? 8 : 4;
}

/*
 * Takes an uninitialized buffer for `count` >= 0 elements from the pool. Set for_upload if st_accel_upload will fill it, which saves a
 * submission. All buffers must be given back before the context is destroyed. Queued work may still use them then. NULL is allowed.
 */
st_status st_accel_take(st_accelerator *device, st_dtype dtype, int64_t count, int for_upload, st_accel_buffer **buffer);
void st_accel_give(st_accelerator *device, st_accel_buffer *buffer);

/* Returns the pool's idle buffers to the driver. */
st_status st_accel_trim(st_accelerator *device);

/*
 * Copy `count` contiguous elements, from element `offset` of a buffer on. `host` has the host's layout of the dtype. Uploads write whole
 * words: for f16 and bf16, an odd offset gives ST_E_ARGUMENT, and an odd count also sets the next element to 0.
 */
st_status st_accel_upload(st_accelerator *device, st_accel_buffer *buffer, st_dtype dtype, int64_t offset, int64_t count, const void *host);
st_status st_accel_download(st_accelerator *device, st_accel_buffer *buffer, st_dtype dtype, int64_t offset, int64_t count, void *host);

/* ---- recordings ---- */

/* st_recording_begin for a device. */
st_status st_accel_record(st_accelerator *device, st_recording **recording);

/* These concern the calling thread. `obstacle` is a string constant that says why its recording, if it has one, cannot be replayed. */
int st_accel_is_recording(void);
void st_accel_spoil_recording(const char *obstacle);
#define ST_READS_ON_HOST "it reads a tensor on the CPU"

/* Which copies of some elements are current. */
enum { ST_ON_HOST = 1, ST_ON_DEVICE = 2 };

/* Registers the word that holds these flags for a buffer, until the buffer is given back. A replay checks and updates the flags. */
void st_accel_track_copies(st_accel_buffer *buffer, _Atomic int *copies);

/* ---- arrays ---- */

/*
 * Strided elements of a buffer. An input may also have no buffer. It is then a number (no axes), or a ramp: an i64 array whose elements are
 * their own positions, offset + the sum of coordinate * stride, which must fit in 32 bits.
 */
typedef struct st_accel_array {
    st_accel_buffer *buffer;
    int64_t offset; /* in elements, of the element whose coordinates are all 0 */
    st_dtype dtype;
    int32_t axes;
    int64_t shape[ST_TENSOR_AXES];
    int64_t strides[ST_TENSOR_AXES]; /* in elements; may be 0 or negative */
    double real;                     /* a number of dtype ST_F64. A number of dtype ST_I64 is in `offset`. */
} st_accel_array;

static inline st_accel_array st_accel_real(double number) { return (st_accel_array){.dtype = ST_F64, .real = number}; }
static inline st_accel_array st_accel_integer(int64_t number) { return (st_accel_array){.dtype = ST_I64, .offset = number}; }

/* A row-major array at the start of a buffer. With no buffer and ST_I64, it is the ramp 0, 1, 2... */
st_accel_array st_accel_contiguous(st_accel_buffer *buffer, st_dtype dtype, int32_t axes, const int64_t *shape);

/* ---- elementwise ---- */

/*
 * A formula is an expression in the syntax of elementwise_list.h, of the operands a, b, c, d, e and f: "(a - b) * RSQRT(c + K(1e-5))".
 * It must be a string constant. Each formula compiles a kernel.
 */
enum { ST_ACCEL_OPERANDS = 6 };

typedef struct st_accel_map_call {
    int32_t op, derivative; /* as in st_map_call; ignored if there is a formula */
    const char *formula;
    st_dtype type;                                     /* the compute type: ST_F32, ST_I64 or ST_U8 */
    const st_accel_array *operands[ST_ACCEL_OPERANDS]; /* as in st_map_call, or a to f; NULL where the kernel does not read one */
    st_dtype through[ST_ACCEL_OPERANDS];               /* a dtype to round the operand to first, or 0 */
    const st_accel_array *out;                         /* of any dtype */
    int add;                                           /* add to `out` instead of overwriting it */
} st_accel_map_call;

/* The operands and `out` are broadcast together. Axes that `out` lacks, or where it has size 1, are summed, as a gradient needs. */
st_status st_accel_map(st_accelerator *device, const st_accel_map_call *call);

/* Converts and broadcasts `from`, which may be a number or a ramp, into `to`. */
st_status st_accel_copy(st_accelerator *device, const st_accel_array *from, const st_accel_array *to);

/* The state of splitmix64 before element 0 of a dropout mask. */
static inline uint64_t st_dropout_start(uint64_t seed, uint64_t draw) { return seed + 0xd1b54a32d192ed03 * draw; }

/*
 * out (+)= x * scale where the high word of splitmix64's output for the state start + 0x9e3779b97f4a7c15 * (row-major position + 1) is at
 * least `bound`, and 0 elsewhere.
 */
st_status st_accel_dropout(st_accelerator *device, const st_accel_array *x, uint64_t start, uint32_t bound, double scale,
                           const st_accel_array *out, int add);

/* Optimizer steps, with g = gradient + pull * weights. */
enum {
    ST_ACCEL_SGD,      /* numbers: rate, pull. No state. */
    ST_ACCEL_MOMENTUM, /* numbers: rate, pull, momentum, nesterov (0 or 1), first (0 or 1). State: velocity. */
    ST_ACCEL_ADAM,     /* numbers: rate / bias correction, pull, beta1, beta2, epsilon, 1 / sqrt(bias correction 2), 1 - rate * decay,
                          1 - beta1, 1 - beta2 */
    ST_ACCEL_ADADELTA  /* numbers: rate, pull, rho, epsilon, 1 - rho. State: squares, moves. */
};

typedef struct st_accel_update_call {
    int32_t kind;
    double numbers[9];
    const st_accel_array *weights, *gradient, *state[2]; /* of one shape; weights and states must be in different buffers */
} st_accel_update_call;

st_status st_accel_update(st_accelerator *device, const st_accel_update_call *call);

/* ---- reductions, scans and products ---- */

/* A further kind of reduction, in ST_F32: the Euclidean norm, without intermediate overflow or underflow. */
enum { ST_ACCEL_NORM = 16 };

typedef struct st_accel_reduce_call {
    int32_t kind;                                      /* ST_REDUCE_SUM to _ALL, or ST_ACCEL_NORM */
    const char *formula;                               /* what is reduced; NULL: the operand a */
    st_dtype type;                                     /* the compute type: ST_F32 or ST_I64 */
    const st_accel_array *operands[ST_ACCEL_OPERANDS]; /* at most 4 for ARGMAX and ARGMIN */
    /*
     * The operands and `out` are broadcast together. Axes that `out` lacks, or where it has size 1, are reduced. For ARGMAX and ARGMIN,
     * `out` receives the positions, and `values` the extremes unless it is NULL. These two must be in different buffers.
     */
    const st_accel_array *out, *values;
    double divisor; /* for ST_REDUCE_MEAN, which needs ST_F32: what the sum is divided by */
    int add;        /* adds a sum or a mean to `out`; for a norm, `out` is one more term */
} st_accel_reduce_call;

st_status st_accel_reduce(st_accelerator *device, const st_accel_reduce_call *call);

/* As st_strided_scan, for ST_REDUCE_SUM, _PROD, _MAX, _MIN, _LOGSUMEXP and ST_SCAN_LINEAR. It computes in the compute type of `out`. */
st_status st_accel_scan(st_accelerator *device, int32_t kind, const st_accel_array *x, const st_accel_array *factors, int32_t axis,
                        int reverse, const st_accel_array *out);

/* The tile of a product's workgroup. It changes the speed, but never a bit of the result. */
typedef struct st_accel_tile {
    int32_t threads; /* 64 or 256; 0: the planner chooses the tile (ST_MATMUL) */
    int32_t sums;    /* each thread keeps sums x sums results: 4 or 8 */
    int32_t depth;   /* terms that are staged at a time: 8 or 16 */
} st_accel_tile;

/*
 * out (+)= scale * sum(a * b) + bias, for floats. As in a reduction, the arrays are broadcast together and the axes where `out` has size 1
 * are summed. So any einsum of two operands is one call, and needs no copy:
 *
 *     matmul   a (m, 1, k)             b (1, n, k)                                       out (m, n, 1)
 *     conv2d   a (1, o, 1, 1, c, i, j) b (n, 1, y, x, c, i, j), windows of the padded input   out (n, o, y, x, 1, 1, 1)
 */
typedef struct st_accel_product_call {
    const st_accel_array *a, *b, *out;
    const st_accel_array *bias; /* broadcast to `out`; may be NULL */
    double scale;               /* 0 means 1 */
    int add;
    st_accel_tile tile;
} st_accel_product_call;

st_status st_accel_product(st_accelerator *device, const st_accel_product_call *call);

/*
 * out (+)= the 2-D convolution of each plane of `source` with a plane of `weight`, or its transpose, + bias. The planes are the last two
 * axes, and are contiguous in `out`. The other axes are broadcast to those of `out`.
 */
typedef struct st_accel_depthwise_call {
    const st_accel_array *source, *weight, *out;
    const st_accel_array *bias; /* has planes of one element; may be NULL */
    int64_t stride, padding;
    int is_transposed, add;
} st_accel_depthwise_call;

/* The caller must check that the kernel takes a call: its planes are not empty and fit in a binding, and its window is not huge. */
int st_accel_takes_depthwise(const st_accelerator *device, const st_accel_depthwise_call *call);
st_status st_accel_depthwise(st_accelerator *device, const st_accel_depthwise_call *call);

/* ---- rows ---- */

/*
 * Fused kernels along the last axis, in f32. Inputs are broadcast to the shape of the first, and may be numbers. [name] has one element per
 * row, so its last axis has size 1. Outputs must be in different buffers.
 *
 * A norm is (x / 8 - first / 8 - mean) * scale, where `first` is the first element of the row, or 0 for an RMS norm. Subtracting it removes
 * a large offset exactly. Dividing by 8 keeps differences finite, and the scale a normal number.
 */
enum {
    /*                               inputs                                     outputs                       `number` */
    ST_ROWS_SOFTMAX,            /*   x                                          y                                      */
    ST_ROWS_LOG_SOFTMAX,        /*   x                                          y                                      */
    ST_ROWS_SOFTMAX_BACK,       /*   y, dy                                      dx                                     */
    ST_ROWS_LOG_SOFTMAX_BACK,   /*   y, dy                                      dx                                     */
    ST_ROWS_CROSS_ENTROPY,      /*   x, [label]                                 [loss], [max], [log of sum]            */
    ST_ROWS_CROSS_ENTROPY_BACK, /*   x, [label], [max], [dloss], [log of sum]   dx                            a factor */
    ST_ROWS_NORM,               /*   x, weight, bias                            y, [mean], [scale]            epsilon  */
    ST_ROWS_NORM_BACK           /*   x, weight, [mean], [scale], dy             dx                                     */
};

typedef struct st_accel_rows_call {
    int32_t kind;
    const st_accel_array *inputs[5], *outputs[3];
    double number;
    int is_rms; /* for norms: the mean is taken as 0 */
    int add;    /* add to the first output */
} st_accel_rows_call;

/* A row with a negative label has a loss and a gradient of 0. ST_E_UNSUPPORTED for rows of more than 2^20 elements. */
st_status st_accel_rows(st_accelerator *device, const st_accel_rows_call *call);

/* ---- attention ---- */

/* A call computes y = dropout(softmax(scale * query key^T + mask)) value, or one of its gradients. It stores no score matrix. */
enum { ST_ATTENTION_FORWARD, ST_ATTENTION_TO_QUERIES, ST_ATTENTION_TO_KEYS, ST_ATTENTION_TO_VALUES };

/* For each query, a forward pass writes the largest score, the sum of exponentials and its reciprocal. The last one is dy . y. */
enum { ST_ATTENTION_STATISTICS = 4 };

/* The arrays are (batch, heads, positions, features) with contiguous features, as in spiraltorch/attention.h. None is empty. */
typedef struct st_accel_attention_call {
    int32_t pass;
    const st_accel_array *query, *key, *value;
    const st_accel_array *mask;       /* (batch, heads, queries, keys), broadcast, with any strides; may be NULL */
    const st_accel_array *length;     /* in a forward pass; may be NULL */
    const st_accel_array *dy;         /* in the other passes */
    const st_accel_array *statistics; /* f32, contiguous from the start of its buffer */
    const st_accel_array *out;        /* y or the gradient */
    double scale;
    int64_t diagonal; /* query i sees the keys up to i + diagonal */
    struct {
        uint64_t start;
        uint32_t bound;
        double factor;
    } dropout;            /* as st_accel_dropout of the score matrix; none if the bound is 0 */
    int keeps_statistics; /* otherwise a forward pass may leave them undefined */
    int add;              /* adds a gradient to `out` */
} st_accel_attention_call;

/* ST_E_UNSUPPORTED for more than 4096 features or 2^28 positions. */
st_status st_accel_attention(st_accelerator *device, const st_accel_attention_call *call);

/* ---- generating tokens ---- */

/* The operands of st_value_cache_tokens (decoding.h). `out` has the shape of `query`, and `rotation` may have no buffer. */
typedef struct st_accel_cache_call {
    st_accel_array cache, query, key, value, length, rotation, out;
} st_accel_cache_call;

st_status st_accel_cache_tokens(st_accelerator *device, const st_accel_cache_call *call);

/*
 * out = silu(sum(row * gate)) * sum(row * weight), for one contiguous row, two contiguous matrices of (outputs, terms), and an `out` of
 * (outputs, 1). ST_E_UNSUPPORTED unless the terms and the inputs' offsets are multiples of 4.
 */
st_status st_accel_gated_product(st_accelerator *device, const st_accel_array *row, const st_accel_array *gate,
                                 const st_accel_array *weight, const st_accel_array *out);

/* ---- order ---- */

/* The request for `count` ranks from `lo` on, without its shape. The first ranks are a top-k or a bottom-k, which have more kernels. */
static inline st_rank_request st_request_of_ranks(int descending, int64_t lo, int64_t count) {
    st_rank_request request;
    if (lo == 0) {
        st_rank_request_init(&request, descending ? ST_TOPK : ST_BOTTOMK, 0, 0, count);
        return request;
    }

    st_rank_request_init(&request, ST_WINDOW, 0, 0, 0);
    request.descending = descending != 0;
    request.lo = lo;
    request.hi = (int64_t)((uint64_t)lo + (uint64_t)count);
    return request;
}

/*
 * Writes the positions of the ranks from `lo` on in the stable sort of x along its last axis, in which NaN is largest. `positions` has the
 * leading axes of x, and one element per rank on its last. This runs the kernels of the selection engine (rank.h).
 */
st_status st_accel_select(st_accelerator *device, const st_accel_array *x, int descending, int64_t lo, const st_accel_array *positions);

/* The same for a request, of which only kind, k, lo, hi, descending, order and nan_rule are read. ST_E_UNSUPPORTED for ST_NAN_ERROR. */
st_status st_accel_select_request(st_accelerator *device, const st_accel_array *x, const st_rank_request *request,
                                  const st_accel_array *positions);

/* The same for `count` ascending windows of equal width, which start at first_ranks and follow each other in `positions`. */
st_status st_accel_select_windows(st_accelerator *device, const st_accel_array *x, int64_t count, const int64_t *first_ranks,
                                  const st_accel_array *positions);

/* The validated arguments of st_value_quantile_indices. */
typedef struct st_accel_quantiles {
    int64_t count;
    const double *q;
    int32_t method, omits_nan, takes_first_equal;
} st_accel_quantiles;

/* Runs it along the last axis of x. `positions` is not empty, and has its own buffer. If weights is NULL, it must be contiguous. */
st_status st_accel_select_quantiles(st_accelerator *device, const st_accel_array *x, const st_accel_quantiles *call,
                                    const st_accel_array *positions, const st_accel_array *weights);

/* ---- transforms ---- */

/*
 * Runs a validated f32 request (spectral/fft_request.h) that is not empty, with the engine's kernels. The buffers differ, and hold floats,
 * two for each complex number. The input's view starts at the float `first`, and the output's at the start of its buffer. After
 * ST_E_UNSUPPORTED, which means that the lines exceed the device's limits, the output is undefined.
 */
st_status st_accel_fft(st_accelerator *device, const st_fft_request *request, st_accel_buffer *input, int64_t first,
                       st_accel_buffer *output);

/* ---- indexing ---- */

enum { ST_ACCEL_INDICES = 3 };

/* Like st_indexed, with several indices. At each position, the sum of index * stride over `axes` is added to the frame's element offset. */
typedef struct st_accel_indexed {
    st_accel_array frame; /* has the shape of the call */
    int32_t count;
    int wraps; /* a negative index counts from the end; otherwise it is out of range */
    struct {
        const st_accel_array *index; /* of any integer dtype, broadcast to the frame */
        int64_t size, stride;        /* of the indexed axis */
    } axes[ST_ACCEL_INDICES];
} st_accel_indexed;

/* `out` has the shape of the frame, and any dtype of the same category. */
st_status st_accel_gather(st_accelerator *device, const st_accel_indexed *indexed, const st_accel_array *out);

/*
 * Combines `source` into the indexed elements in row-major order, as st_strided_put does, with no atomics and no host copy of the indices.
 * kind is ST_REDUCE_SET, _SUM, _PROD, _MAX or _MIN. Positions may meet only if they differ just on axes where the frame's stride is 0.
 */
st_status st_accel_scatter(st_accelerator *device, int32_t kind, const st_accel_indexed *indexed, const st_accel_array *source);

#endif
