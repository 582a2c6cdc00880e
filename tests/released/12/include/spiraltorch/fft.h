/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft.h - FFTs of any length along any axes of a strided array, fractional Fourier transforms, and fractional derivatives.
 *
 * Create a transform once, then run it any number of times from any thread. Creating one runs no benchmarks and takes no lock.
 */
#ifndef SPIRALTORCH_FFT_H
#define SPIRALTORCH_FFT_H

#include <stdint.h>

#include "choice.h"
#include "context.h"
#include "dtype.h"
#include "export.h"
#include "memory.h"
#include "status.h"
#include "view.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct st_fft st_fft;

/*
 * The transform applied to each 1-D slice x_0 ... x_(N-1) along each axis:
 * - COMPLEX: X_k = sum over n of x_n exp(-2 pi i k n / N). The inverse uses exp(+2 pi i k n / N).
 * - REAL: the same for real input. The last transformed axis keeps only the first N / 2 + 1 results, because the rest are their
 *   conjugates. The inverse takes those results and returns N real numbers. It ignores the imaginary part of the first, and for even N
 *   also of the last.
 * - FRACTIONAL: rotates the time-frequency plane by `order` quarter turns, using chirp multiplication, chirp convolution and chirp
 *   multiplication (Garcia, Mas, Dorsch 1996, "Fractional-Fourier-transform calculation through the fast-Fourier-transform algorithm").
 *   Index n represents time (n - floor(N / 2)) / sqrt(N). Order 1 is the unitary DFT on this grid, and -order inverts order up to
 *   rounding. The rotation is accurate for content within a circle around the center whose diameter is 0.92 of the window and band.
 *   Content outside it wraps around, and its result jumps at orders 0.5, 1.5 and so on.
 * - DISCRETE_FRACTIONAL: the transform of Candan, Kutay and Ozaktas (2000, "The discrete fractional Fourier transform"). Orders are
 *   exactly additive: a followed by b equals a + b. It takes O(N^2) time, and N is at most 4096.
 * - DIFFERINT: the Gruenwald-Letnikov fractional derivative of samples spaced `step` apart, or the integral for a negative order. Input
 *   and output are real, and -order inverts order. The result is delayed by order / 2 steps.
 * - SPECTRAL_DIFFERINT: the same for a periodic signal, with no delay. Frequency f is multiplied by (2 pi i f)^order, and the mean is
 *   dropped.
 */
enum {
    ST_FFT_COMPLEX = 0,
    ST_FFT_REAL = 1,
    ST_FFT_FRACTIONAL = 2,
    ST_FFT_DISCRETE_FRACTIONAL = 3,
    ST_FFT_DIFFERINT = 4,
    ST_FFT_SPECTRAL_DIFFERINT = 5
};

/* Normalization, as in NumPy: divide the inverse by N, both by sqrt(N), or the forward transform by N. Only for COMPLEX and REAL. */
enum { ST_FFT_BACKWARD = 0, ST_FFT_ORTHO = 1, ST_FFT_FORWARD = 2 };

/*
 * Describes a transform. Initialize with st_fft_request_init. Each view counts in its own elements: a real number of dtype, or a complex
 * pair. Input and output have equal extents, except on the last axis of a REAL transform: N real elements, and N / 2 + 1 complex ones.
 */
typedef struct st_fft_request {
    uint32_t struct_size;             /* sizeof(st_fft_request) */
    int32_t form;                     /* ST_FFT_COMPLEX ... */
    int32_t inverse;                  /* 1: the inverse transform; for the four fractional forms, that of -order */
    int32_t norm;                     /* ST_FFT_BACKWARD ... */
    int32_t dtype;                    /* ST_F32 or ST_F64 */
    int32_t threads;                  /* maximum threads per run; 0: the context's setting */
    int32_t allow_infinite;           /* 1: do not check for overflow to infinity */
    int32_t axis_count;               /* 1 to 8 */
    int32_t axes[ST_VIEW_DIMENSIONS]; /* distinct; negative counts from the end; REAL halves the last one listed */
    double order;                     /* order of the four fractional forms; must be finite */
    double step;                      /* sample spacing for derivatives; must be positive */
    st_view input, output;
} st_fft_request;

/*
 * Initializes *request for an out-of-place transform along the last axis of a contiguous, row-major array. For a REAL transform, extents
 * describe the real side. Arguments are not validated. Thread-safe.
 */
ST_API void st_fft_request_init(st_fft_request *request, int32_t form, int32_t dtype, int32_t dimensions, const int64_t *extents);

/*
 * Turns a request into its inverse: swaps input and output, and toggles `inverse`. A REAL transform needs both changes, because its two
 * sides differ. NULL is allowed. Thread-safe.
 */
ST_API void st_fft_request_invert(st_fft_request *request);

/*
 * Creates a transform. device is a device id, "auto" or NULL. The last two select a GPU if it is expected to beat the CPU, transfers
 * included. choice is the kernel configuration, or NULL to let the planner choose. Free *fft with st_fft_destroy before destroying the
 * context. Thread-safe. Errors:
 * - ST_E_ARGUMENT, naming the field: an empty or repeated axis, an unsupported dtype, a non-finite order, or mismatched extents.
 * - ST_E_UNSUPPORTED: the named device has no kernels for the request (GPUs support COMPLEX and REAL in f32), or all axes are transformed
 *   and the array exceeds the device's binding limit.
 * - ST_E_DEVICE, ST_E_MEMORY.
 */
ST_API st_status st_fft_create(st_context *context, const st_fft_request *request, const char *device, const st_choice *choice,
                               st_fft **fft);

/* Frees a transform. No run may be in progress. NULL is allowed. */
ST_API void st_fft_destroy(st_fft *fft);

/*
 * Returns the workspace size in bytes for a CPU run. Returns 0 for NULL, and for other devices, which manage their own. COMPLEX and REAL
 * need at most 4 MiB per thread plus twice the data. If a length has a prime factor above 61, they need five times the data as complex
 * numbers. A single non-contiguous slice also needs space for a copy. Thread-safe.
 */
ST_API uint64_t st_fft_workspace(const st_fft *fft);

/* Returns the kernel configuration for an axis, given as an index into the request's `axes`. Errors: ST_E_ARGUMENT. Thread-safe. */
ST_API st_status st_fft_choice(const st_fft *fft, int32_t axis, st_choice *choice);

/*
 * Runs the transform on host memory. Element (0, ..., 0) of each array is at its pointer plus the view's base. In-place operation is
 * allowed if both views have the same strides and element type. For REAL, both must start at the same byte, and each slice must have space
 * for either side. Any other overlap is an error. workspace is st_fft_workspace bytes with any alignment. If it is NULL, the context
 * allocates one, and caches up to 128 MiB for the next run.
 *
 * NaN and infinities are valid input, and affect only their own slices. Thread-safe: threads may run one transform on separate arrays.
 *
 * Errors: ST_E_ARGUMENT, ST_E_CAPACITY (the workspace is too small), ST_E_MEMORY, ST_E_RANGE (finite input gave a non-finite result). The
 * output is still written after ST_E_RANGE. In-place runs cannot detect this error.
 */
ST_API st_status st_fft_run(const st_fft *fft, const void *input, void *output, void *workspace, uint64_t bytes);

/*
 * Runs the transform on device memory (memory.h), either in place or between two separate memory objects. If fence is NULL, the call
 * blocks; otherwise see st_execute_rank_on. Overflow gives infinities and is not reported.
 * Errors: ST_E_ARGUMENT, ST_E_UNSUPPORTED (the device has no memory of its own), ST_E_MEMORY, ST_E_DEVICE. Thread-safe.
 */
ST_API st_status st_fft_run_on(const st_fft *fft, const st_memory_place *input, const st_memory_place *output, st_fence **fence);

#ifdef __cplusplus
}
#endif

#endif
