/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * fft_four_step.c - the four-step FFT, for lines that do not fit in cache. The line is viewed as a matrix with `high` rows and `wide`
 * columns. All columns are transformed and then all rows, in one pass over the data each.
 *
 * With n = high * wide, input index wide * j + i and output index k + high * l:
 *     X_(k + high l) = sum over i of exp(-2 pi i i l / wide) [exp(-2 pi i i k / n) sum over j of exp(-2 pi i j k / high) x_(wide j + i)].
 * `chunk` columns are transformed at once and stored transposed, so the row FFTs also work on `chunk` interleaved lines. The twiddle of
 * column i = g chunk + q is steps[k][q] * starts[g][k].
 */
#include "spectral/fft_1d.h"

/*
 * Returns the matrix's number of rows: the largest divisor of the length up to its square root. It prefers the largest one that makes both
 * sides multiples of 8, which fill SIMD registers, unless that is under an eighth of the square root.
 */
static size_t height_of(size_t length) {
    size_t best = 1, best_whole = 1;
    for (size_t d = 2; d <= length / d; d++) {
        if (length % d != 0) continue;
        best = d;
        if (d % 8 == 0 && length / d % 8 == 0) best_whole = d;
    }
    return best_whole > 1 && best_whole * best_whole >= length / 64 ? best_whole : best;
}

/*
 * Returns how many columns or rows to transform at once: 128 bytes' worth, or fewer if the last chunk would otherwise have a single line,
 * which cannot fill a SIMD register.
 */
static size_t chunk_of(const st_line_kernels *kernels, size_t high, size_t wide) {
    size_t chunk = 128 / kernels->number_bytes;
    while (chunk > 2 && (high % chunk == 1 || wide % chunk == 1)) chunk--;
    return chunk;
}

static size_t chunks_in(size_t count, size_t chunk) { return (count + chunk - 1) / chunk; }

st_status st_line_plan_four_step(st_line *line, const st_line_request *request) {
    const size_t high = height_of(line->length), wide = line->length / high, chunk = chunk_of(&line->kernels, high, wide);
    const size_t blocks = chunks_in(wide, chunk);
    st_line_request half = *request;
    half.several = 1;
    half.is_real = 0;
    half.length = high;
    half.scale = 1;
    line->chunk = chunk;
    st_exact_roots roots;
    st_status status = st_line_create(&line->host, &line->kernels, &half, &line->columns);
    half.length = wide;
    half.scale = request->scale;
    if (status == ST_OK) status = st_line_create(&line->host, &line->kernels, &half, &line->rows);
    if (status == ST_OK) status = st_line_allocate(line, high * (chunk + blocks));
    if (status == ST_OK) status = st_exact_roots_create(&line->host, line->length, &roots);
    if (status != ST_OK) return status;
    st_root_table table = {line->table, chunk, line->inverse, line->kernels.is_double};
    const size_t bytes = line->kernels.number_bytes;
    line->steps = line->table;
    for (size_t q = 0; q < chunk; q++, table.numbers = (char *)table.numbers + bytes) st_exact_roots_write(&roots, q, high, &table);
    line->starts = table.numbers = (char *)line->table + high * chunk * bytes;
    table.pitch = 1;
    for (size_t g = 0; g < blocks; g++, table.numbers = (char *)table.numbers + high * bytes)
        st_exact_roots_write(&roots, g * chunk, high, &table);
    st_exact_roots_destroy(&roots);
    return ST_OK;
}

typedef struct halves_run {
    const st_line *line;
    const char *from;
    char *to, *transposed, *scratch;
    size_t scratch_numbers; /* of a worker */
} halves_run;

static size_t worker_numbers(const st_line *line) {
    const size_t high = line->columns->length, wide = line->rows->length, of_rows = (line->odd.length > 0 ? 3 : 2) * wide;
    return line->chunk * (3 * high > of_rows ? 3 * high : of_rows);
}

static size_t transposed_numbers(const st_line *line) {
    return chunks_in(line->columns->length, line->chunk) * line->chunk * line->rows->length;
}

size_t st_line_four_step_workspace(const st_line *line, int32_t threads) {
    return transposed_numbers(line) + (size_t)threads * worker_numbers(line);
}

static void transform_columns(void *argument, int64_t item, int32_t worker) {
    const halves_run *run = argument;
    const st_line *line = run->line;
    const size_t bytes = line->kernels.number_bytes, chunk = line->chunk, high = line->columns->length, wide = line->rows->length;
    const size_t first = (size_t)item * chunk, here = wide - first < chunk ? wide - first : chunk;
    char *const sheet = run->scratch + (size_t)worker * run->scratch_numbers * bytes;
    const int is_odd = line->odd.length > 0;
    for (size_t row = 0; row < high && is_odd; row++)
        st_odd_line_read(&line->odd, run->from, row * wide + first, here, sheet + row * here * bytes);
    st_line_run_stockham(line->columns, here, is_odd ? sheet : run->from + first * bytes, (ptrdiff_t)(is_odd ? here : wide), sheet,
                         (ptrdiff_t)here, sheet + chunk * high * bytes);
    const char *starts = (const char *)line->starts + (size_t)item * high * bytes;
    for (size_t row = 0; row < high; row += chunk) {
        const size_t rows = high - row < chunk ? high - row : chunk;
        line->kernels.each[0]->turn(rows, here, sheet + row * here * bytes, (const char *)line->steps + row * chunk * bytes,
                                    starts + row * bytes, run->transposed + (row * wide + first * chunk) * bytes, chunk);
    }
}

static void transform_rows(void *argument, int64_t item, int32_t worker) {
    const halves_run *run = argument;
    const st_line *line = run->line;
    const size_t bytes = line->kernels.number_bytes, chunk = line->chunk, high = line->columns->length, wide = line->rows->length;
    const size_t first = (size_t)item * chunk, here = high - first < chunk ? high - first : chunk;
    const char *const transposed = run->transposed + first * wide * bytes;
    char *const sheet = run->scratch + (size_t)worker * run->scratch_numbers * bytes;
    if (line->odd.length == 0) {
        st_line_run_stockham(line->rows, here, transposed, (ptrdiff_t)chunk, run->to + first * bytes, (ptrdiff_t)high, sheet);
        return;
    }
    st_line_run_stockham(line->rows, here, transposed, (ptrdiff_t)chunk, sheet, (ptrdiff_t)here, sheet + chunk * wide * bytes);
    for (size_t l = 0; l < wide; l++) st_odd_line_write(&line->odd, sheet + l * here * bytes, first + l * high, here, run->to);
}

static int share(st_pool *pool, int32_t threads, size_t items, void (*work)(void *argument, int64_t item, int32_t worker),
                 halves_run *run) {
    return st_pool_run_stoppable(pool, threads, (int64_t)items, work, run);
}

void st_line_run_four_step(const st_line *line, const void *from, void *to, void *workspace, st_pool *pool, int32_t threads) {
    halves_run run = {.line = line, .from = from, .to = to, .transposed = workspace, .scratch_numbers = worker_numbers(line)};
    run.scratch = run.transposed + transposed_numbers(line) * line->kernels.number_bytes;
    if (share(pool, threads, chunks_in(line->rows->length, line->chunk), transform_columns, &run))
        share(pool, threads, chunks_in(line->columns->length, line->chunk), transform_rows, &run);
}
