/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * gpu_program.h - what one execution on a GPU records: dispatches in order, each with its kernel and its numbers.
 *
 * A program is made from a request, a Choice and the device's limits without a device at hand, so it can be read, counted
 * and tested anywhere.
 */
#ifndef ST_GPU_PLAN_GPU_PROGRAM_H
#define ST_GPU_PLAN_GPU_PROGRAM_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "spiraltorch/rank.h"

typedef struct st_gpu_kernel st_gpu_kernel; /* kernel.h */
typedef struct st_gpu_method st_gpu_method; /* method.h */

/* Binding numbers of group 0, the same for every kernel. All but NUMBERS are arrays of 32-bit words in storage. */
enum {
    ST_GPU_INPUT = 0,   /* the rows, read only */
    ST_GPU_NUMBERS = 1, /* uniform: st_gpu_numbers */
    ST_GPU_LISTS = 2,   /* read only: the row list and the lengths, where there are any */
    ST_GPU_VALUES = 3,  /* output values, packed as in the input's dtype */
    ST_GPU_INDICES = 4, /* output indices: a word each for i32, two for i64 */
    ST_GPU_SCRATCH = 5, /* what steps hand to later steps; its contents before the first do not matter */
    ST_GPU_STATE = 6,   /* ST_GPU_STATE_WORDS words */
    ST_GPU_BINDINGS = 7
};

/* What a program tells its host, in words of STATE; all zero before, but for NAN_ROW and NAN_COLUMN, which start at ~0. */
enum {
    ST_GPU_STATE_FLAGS = 0,
    ST_GPU_STATE_NAN_ROW = 1,
    ST_GPU_STATE_NAN_COLUMN = 2,
    ST_GPU_STATE_READS = 3, /* counter builds: elements that sweeps over the input read, modulo 2^32 */
    ST_GPU_STATE_WORDS = 4
};

/* Bits of ST_GPU_STATE_FLAGS. */
enum {
    ST_GPU_FLAG_LANES = 1, /* a subgroup had another size than the variant's: the outputs are not to be used */
    ST_GPU_FLAG_LOOPS = 2  /* the driver ended loops before their time: nor here */
};

/* The limits that shape a program. */
typedef struct st_gpu_limits {
    uint64_t binding_bytes;    /* largest storage binding */
    uint32_t invocations;      /* threads per workgroup */
    uint32_t shared_bytes;     /* workgroup storage */
    uint32_t groups;           /* workgroups in one dimension of a dispatch */
    uint32_t lanes;            /* subgroup size; 0 without subgroups */
    uint32_t units;            /* workgroups that run side by side at full speed; 0: not known */
    uint32_t offset_alignment; /* of storage bindings' offsets, in bytes: a power of two */
    int32_t backend;           /* ST_BACKEND_CUDA or ST_BACKEND_HIP, which have handwritten kernels; else 0 */
    int32_t architecture;      /* as in st_device_caps */
} st_gpu_limits;

enum { ST_GPU_MAX_WINDOWS = 16, ST_GPU_MAX_WINDOW_WIDTH = 1024, ST_GPU_MAX_ROW_QUANTILES = ST_GPU_MAX_WINDOWS / 2 };

/* Windows of equal width, each within the row. */
typedef struct st_gpu_windows {
    uint32_t count;
    int64_t first_ranks[ST_GPU_MAX_WINDOWS];
} st_gpu_windows;

/* A method of st_gpu_row_quantiles that does not omit NaN: a row without any has the windows at first_ranks. */
enum { ST_GPU_RANKS_GIVEN = 5 };

/*
 * Quantiles of floats whose ranks each row works out from its own NaNs (quantile_ranks.wgsl). The request is an ascending, sorted window
 * with i64 indices, of which only the width matters. The layout's strides hold all windows. A method with a thread per row,
 * and a layout with windows, serve all windows at once. There are two kinds of outputs:
 *
 * - Indices alone, of windows of one rank. ST_QUANTILE_LINEAR and ST_QUANTILE_MIDPOINT have two windows for each quantile, and each index
 *   is followed by its weight.
 * - With ST_GPU_NUMBERS_COUNTS, values. A window of up to 4 ranks begins (width - 1) / 2 before its quantile, as far as the row allows. In
 *   place of its first index, it has two words: how many of the row's elements are not NaN, and its first rank.
 */
typedef struct st_gpu_row_quantiles {
    uint64_t q[ST_GPU_MAX_ROW_QUANTILES];     /* st_gpu_quantile_fraction */
    uint32_t first_ranks[ST_GPU_MAX_WINDOWS]; /* in a row without NaN */
    uint32_t method;                          /* ST_QUANTILE_LINEAR to ST_QUANTILE_NEAREST, or ST_GPU_RANKS_GIVEN */
    uint32_t flags;                           /* ST_GPU_NUMBERS_OMITS_NAN, ST_GPU_NUMBERS_FIRST_EQUAL, ST_GPU_NUMBERS_COUNTS */
    uint32_t windows, window;                 /* how many there are, and which is served if not all */
} st_gpu_row_quantiles;

/* A quantile in units of 2^-64. The kernels round UINT64_MAX to 1. */
static inline uint64_t st_gpu_quantile_fraction(double q) { return q < 1 ? (uint64_t)(q * 0x1p64) : UINT64_MAX; }

/*
 * Where an execution's data lies, in elements of its buffers; sizes of buffers in bytes, multiples of 4. Rows of the outputs
 * are output rows: one for each entry of a row list, else one for each row of the input. A program serves the output rows
 * from first_row on, so a call can be served by several programs over the same buffers.
 */
typedef struct st_gpu_layout {
    uint64_t input_bytes, values_bytes, indices_bytes;
    uint64_t input_base; /* of row 0, column 0 */
    int64_t row_stride, col_stride;
    uint64_t values_base, values_stride; /* of output row 0; from one to the next */
    uint64_t indices_base, indices_stride;
    uint64_t first_row, output_rows;
    uint64_t lengths_base; /* word of LISTS where lengths begin; an entry of the row list is the word of its output row */
    uint64_t first_listed, listed_rows; /* with a row list: the input's rows that this program serves, where not all (0) */
    int32_t has_list, has_lengths;
    int32_t count_reads;    /* 1: a counter build */
    int32_t has_offsets_64; /* 1: even where a slice holds the rows; only on CUDA and HIP, for kernels that load single elements */
    /* Unless NULL, these replace the request's sorted window. Output rows then hold them all, without gaps, and there are no lists. */
    const st_gpu_windows *windows;
    const st_gpu_row_quantiles *quantiles; /* or NULL */
} st_gpu_layout;

/* Names a kernel's text: the key of compiled kernels. Compared as bytes, so there is no padding, and what a kernel ignores is 0. */
typedef struct st_gpu_variant {
    const st_gpu_kernel *kernel;
    uint32_t workgroup;    /* threads */
    uint32_t shared_bytes; /* of dynamic shared memory, which only a handwritten kernel can have */
    union {
        struct {
            uint32_t bits;        /* width of an element: 8, 16, 32, 64 */
            uint32_t source;      /* ST_GPU_SOURCE_* of kernel.h */
            uint32_t sink;        /* ST_GPU_SINK_* */
            uint32_t lanes;       /* subgroup size, where the kernel uses subgroups; threads that share a heap */
            uint32_t capacity;    /* entries in workgroup memory */
            uint32_t unroll;      /* elements that a thread reads in a step of a sweep, */
            uint32_t compact;     /* in a step of a compaction */
            uint32_t queue;       /* entries in a lane's queue, or in a sorted run; the filter's buckets */
            uint32_t parts;       /* rows, or pieces of rows, that a workgroup serves at a time */
            uint32_t count_reads; /* 1: counts what it reads */
            uint32_t packed;      /* 1: elements lie side by side, several in a word, and are read by words; or a transform's words in pairs */
            uint32_t radix;       /* of a transform's butterflies: 2 or 4 */
            uint16_t windowed;    /* 1: each row has several windows (parts.wgsl) */
            uint16_t offsets_64;  /* 1: offsets in the input have 64 bits (offsets_64.wgsl) */
            uint32_t options;     /* bits that the kernel defines */
        };
        uint32_t own[14]; /* or a struct that the kernel defines */
    };
} st_gpu_variant;

/*
 * What a kernel is told: the uniform block, the same for all kernels; kernels/select/common/numbers.wgsl is its twin. Elements and
 * entries are counted, not bytes; places in scratch are words. 64-bit constants are pairs, low word first.
 */
typedef struct st_gpu_numbers {
    uint32_t rows;         /* output rows of this dispatch, */
    uint32_t first_row;    /* from this one on */
    uint32_t groups_x;     /* a group's number is x + y * groups_x */
    uint32_t pieces;       /* groups that share a row here, */
    uint32_t first_piece;  /* from this piece of the row on, */
    uint32_t all_pieces;   /* of so many in all dispatches */
    uint32_t piece_cols;   /* columns of a piece */
    uint32_t first_col;    /* columns before this dispatch's range, where a row is cut into ranges */
    uint32_t cols;         /* columns of this dispatch's range */
    uint32_t full_cols;    /* columns of the whole row */
    uint32_t chunk;        /* columns that a workgroup takes at a time */
    uint32_t lengths_base; /* word of LISTS */
    uint32_t kind;         /* ST_TOPK... */
    uint32_t k, lo, hi;    /* as in the request */
    uint32_t width;        /* output elements a row */
    uint32_t kept;         /* entries that a row keeps at most, from its nearer end */
    uint32_t flags;        /* ST_GPU_NUMBERS_* */
    uint32_t digit;        /* which digit of the keys */
    uint32_t input_base;   /* places of rows 0 in the bound slices, modulo 2^32, since a slice may begin behind them */
    int32_t row_stride, col_stride;
    uint32_t values_base, values_stride, indices_base, indices_stride;
    uint32_t source_base; /* entries to read, in scratch */
    uint32_t sink_base;   /* entries to write, in scratch */
    uint32_t plane;       /* entries stand in planes of so many words: of keys, then of indices; bases are places in the first */
    uint32_t room_base;   /* the rows' own rooms in scratch: entries */
    uint32_t picks_base;  /* columns of a row's outputs whose values other dispatches write */
    uint32_t mask[2], negative_fill[2], flip[2], infinity[2], negative_zero[2], nan_key[2]; /* st_order */
    union {
        uint32_t extra[32]; /* as WGSL has them, and as kernels other than selections fill them */
        struct {
            uint32_t own[8];                    /* a struct that the kernel defines */
            uint32_t ranks[ST_GPU_MAX_WINDOWS]; /* the first of each window, or the pairs of st_gpu_row_quantiles.q */
            uint32_t quantile_method, window, windows, unused;
            uint32_t row_stride_high, col_stride_high; /* the upper words, for st_gpu_variant.offsets_64 */
            uint32_t first_listed, end_listed; /* with a row list: which of the input's rows are served */
        };
    };
} st_gpu_numbers;

/* Stores a kernel's own struct in the member `own` of a variant, of numbers or of a step. */
#define ST_GPU_SET_OWN(holder, value)                                                                                                      \
    do {                                                                                                                                   \
        static_assert(sizeof(value) <= sizeof(holder)->own, "the struct fits");                                                            \
        memcpy((holder)->own, &(value), sizeof(value));                                                                                    \
    } while (0)

/* Bits of st_gpu_numbers.flags. */
enum {
    ST_GPU_NUMBERS_LIST = 1,          /* there is a row list */
    ST_GPU_NUMBERS_LENGTHS = 2,       /* there are lengths */
    ST_GPU_NUMBERS_UNSORTED = 4,      /* output by index */
    ST_GPU_NUMBERS_VALUES = 8,        /* values are asked for, */
    ST_GPU_NUMBERS_INDICES = 16,      /* indices, */
    ST_GPU_NUMBERS_WIDE_INDICES = 32, /* in 64 bits */
    ST_GPU_NUMBERS_REVERSED = 64,     /* the order runs from the row's far end: keys and indices are complemented */
    ST_GPU_NUMBERS_DEFERRED = 128,    /* columns go to picks_base instead of values to the output */
    ST_GPU_NUMBERS_QUANTILES = 256,   /* st_gpu_row_quantiles, */
    ST_GPU_NUMBERS_OMITS_NAN = 512,   /* and its options */
    ST_GPU_NUMBERS_FIRST_EQUAL = 1024,
    ST_GPU_NUMBERS_COUNTS = 2048
};

/*
 * What a transform's kernels are told in place of that: kernels/fft/transform_numbers.wgsl is its twin. A column is what is transformed
 * on chip: a line, or equally distant numbers of a longer one. Places are words of INPUT, VALUES and SCRATCH, modulo 2^32, and complex
 * numbers of LISTS.
 */
typedef struct st_gpu_transform_numbers {
    uint32_t groups_x;
    uint32_t columns;      /* of this dispatch: of so many lines, */
    uint32_t lines;
    uint32_t first_line;   /* from this one on */
    uint32_t levels;       /* a column has 2^levels numbers; of factors.wgsl so many factors, */
    uint32_t line_levels;  /* and a line 2^line_levels, */
    uint32_t done_levels;  /* of which dispatches before have done so many */
    uint32_t root_levels;  /* 2^root_levels roots of unity */
    uint32_t roots, fine_roots, halves; /* tables: st_gpu_line_tables */
    uint32_t dimensions;   /* in which lines lie beside each other */
    uint32_t flags;        /* ST_GPU_TRANSFORM_* */
    float scale;           /* of what is written */
    uint32_t from_base, from_step, from_part; /* a line's first number; to the next one; to a number's imaginary part, 0: there is none */
    uint32_t from_count, from_factors;        /* numbers of a line; what they are multiplied by */
    uint32_t to_base, to_step, to_part, to_count, to_factors;
    uint32_t extra[32];    /* extents, and from word 8 and 16 on strides of what is read and written, then factors */
} st_gpu_transform_numbers;

/* Bits of st_gpu_transform_numbers.flags. */
enum {
    ST_GPU_TRANSFORM_LINES_ACROSS = 1,    /* neighbouring columns are of neighbouring lines */
    ST_GPU_TRANSFORM_READ_ACROSS = 2,     /* neighbouring threads read neighbouring columns, */
    ST_GPU_TRANSFORM_WRITE_ACROSS = 4,    /* or write them */
    ST_GPU_TRANSFORM_READ_SWAPPED = 8,    /* real and imaginary parts change places: with both bits */
    ST_GPU_TRANSFORM_WRITE_SWAPPED = 16,  /* a transform becomes its inverse */
    ST_GPU_TRANSFORM_READ_FACTORS = 32,   /* numbers are multiplied by from_factors, */
    ST_GPU_TRANSFORM_WRITE_FACTORS = 64,  /* and by to_factors */
    ST_GPU_TRANSFORM_READ_FOLDED = 128,   /* the transform of a real line is made that of half as many complex numbers */
    ST_GPU_TRANSFORM_READ_MIRRORED = 256, /* of such a transform the first half is there, and the line is odd */
    ST_GPU_TRANSFORM_WRITE_BACKWARDS = 512, /* number n goes to place -n: a transform of a transform is the line backwards */
    ST_GPU_TRANSFORM_WRITE_UNFOLDED = 1024, /* the transform of half as many complex numbers is made that of a real line */
    ST_GPU_TRANSFORM_READ_HALVED = 2048 /* two reals are read as one complex number, even if from_part is 0 (a broadcast line) */
};

/* A part of a buffer that is bound: bytes from an aligned offset on. Empty: the step does not touch the buffer. */
typedef struct st_gpu_slice {
    uint64_t offset, bytes;
} st_gpu_slice;

/* One dispatch. LISTS, SCRATCH and STATE are bound whole. */
typedef struct st_gpu_step {
    const st_gpu_method *method; /* that added it, or NULL */
    st_gpu_variant variant;
    uint32_t groups[2];
    st_gpu_slice input, values, indices;
    union {
        st_gpu_numbers numbers;
        st_gpu_transform_numbers transform;
        uint32_t own[sizeof(st_gpu_numbers) / 4]; /* or a struct that the kernel defines */
    };
} st_gpu_step;

enum { ST_GPU_MOST_STEPS = 160 };

typedef struct st_gpu_program {
    uint32_t count;
    uint64_t scratch_bytes; /* a multiple of 4; 0 where no step needs any */
    st_gpu_step steps[ST_GPU_MOST_STEPS];
} st_gpu_program;

/*
 * The most bytes that programs bind of a buffer, since kernels count in 32 bits. CUDA and HIP have no bindings, so there a strided input
 * beyond this is read with 64-bit offsets instead.
 */
uint64_t st_gpu_most_bound(const st_gpu_limits *limits);

/* Whether kernels can read rows with this distance between their elements from an input of any size. */
static inline bool st_gpu_reaches_any_offset(const st_gpu_limits *limits, int64_t col_stride) {
    return limits->backend != 0 && col_stride != 1; /* kernels for contiguous rows load whole words, and get slices */
}

/*
 * The program of a validated request, with a normalised Choice, for data that lies as the layout says. Allocates nothing; the
 * same input gives the same program, with no steps where there is nothing to do. ST_E_CAPACITY: the output rows do not fit
 * (bindings, scratch or dispatches), and the caller takes fewer at a time; of one output row it means that this device cannot
 * hold what the request keeps, and the message says so.
 */
st_status st_gpu_compose(const st_rank_request *request, const st_choice *choice, const st_gpu_limits *limits,
                         const st_gpu_layout *layout, st_gpu_program *program);

#endif
