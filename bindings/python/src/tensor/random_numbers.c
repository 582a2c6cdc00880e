/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * random_numbers.c - the uniform and normal streams of NumPy's default generator, written straight into a tensor's memory.
 *
 * Seeded results are those of NumPy's Generator, so this file follows its algorithms: PCG64 (O'Neill, 2014, the variant XSL RR 128/64), and
 * the ziggurat method with 256 layers (Marsaglia and Tsang, 2000). It is several times faster because the generator is inlined, the sign
 * costs no branch, and there is no float64 temporary. _tensor/streams.py supplies the layers, and checks that NumPy gives the same numbers.
 *
 * One 64-bit word gives a layer (8 bits), a sign (1 bit) and a position in the layer (52 bits). In 98.5% of the draws, the position lies
 * under the next higher layer and is accepted at once. Otherwise, further words decide about the layer's wedge, or about the tail.
 */
#include <math.h>

#include "common/handles.h"
#include "tensor/values.h"

enum { LAYERS = 256, BLOCK = 512 };

typedef struct ziggurat {
    double unit[2 * LAYERS]; /* each layer's width over 2^52, then the negatives. Layer 0 is the base with the tail; layer 1 is the top */
    double height[LAYERS];   /* exp(-x^2 / 2) at a layer's end; 1 for layer 0 */
    int64_t inner[LAYERS];   /* the positions below this are accepted at once */
} ziggurat;

typedef struct pcg64 {
    uint64_t low, high, increment_low, increment_high;
} pcg64;

static inline uint64_t high_product(uint64_t a, uint64_t b) {
#ifdef __SIZEOF_INT128__
    __extension__ typedef unsigned __int128 wide;
    return (uint64_t)((wide)a * b >> 64);
#else
    const uint64_t a0 = (uint32_t)a, a1 = a >> 32, b0 = (uint32_t)b, b1 = b >> 32, middle = a1 * b0 + (a0 * b0 >> 32);
    return a1 * b1 + (middle >> 32) + ((a0 * b1 + (uint32_t)middle) >> 32);
#endif
}

static inline uint64_t next_word(pcg64 *g) {
    const uint64_t multiplier_high = 0x2360ED051FC65DA4, multiplier_low = 0x4385DF649FCCF645;
    const uint64_t low = g->low * multiplier_low + g->increment_low;
    g->high = g->high * multiplier_low +
              (high_product(g->low, multiplier_low) + g->low * multiplier_high + g->increment_high + (low < g->increment_low));
    g->low = low;
    const uint64_t folded = g->high ^ low, turn = g->high >> 58;
    return folded >> turn | folded << (-turn & 63);
}

static inline double next_uniform(pcg64 *g) { return (double)(int64_t)(next_word(g) >> 11) * 0x1p-53; }

static inline int64_t position_of(uint64_t word) { return (int64_t)(word << 3 >> 12); }

/* Decides about a word that was not accepted at once. Returns the number, or NaN if the draw starts over. */
static double draw_from_edge(pcg64 *g, const ziggurat *z, uint64_t word) {
    const uint64_t layer = word % LAYERS;
    if (layer > 0) {
        const double x = (double)position_of(word) * z->unit[word % (2 * LAYERS)];
        return (z->height[layer - 1] - z->height[layer]) * next_uniform(g) + z->height[layer] < exp(-0.5 * x * x) ? x : (double)NAN;
    }
    const double start = z->unit[LAYERS - 1] * 0x1p52;
    for (;;) {
        const double beyond = -(1 / start) * log1p(-next_uniform(g));
        if (-2 * log1p(-next_uniform(g)) > beyond * beyond) return position_of(word) >> 8 & 1 ? -(start + beyond) : start + beyond;
    }
}

static void draw_normal(pcg64 *generator, const ziggurat *z, double *to, const double *end) {
    while (to < end) {
        pcg64 g = *generator; /* the inner loop calls nothing, so this stays in registers */
        uint64_t word;
        do {
            word = next_word(&g);
            if (position_of(word) >= z->inner[word % LAYERS]) break;
            *to++ = (double)position_of(word) * z->unit[word % (2 * LAYERS)];
        } while (to < end);
        *generator = g;
        if (to == end) return;
        *to = draw_from_edge(generator, z, word);
        to += !isnan(*to);
    }
}

static void draw_uniform(pcg64 *generator, double *to, const double *end) {
    pcg64 g = *generator;
    while (to < end) *to++ = next_uniform(&g);
    *generator = g;
}

typedef struct request {
    const ziggurat *layers; /* NULL: uniform numbers */
    double offset, scale, limit;
    int is_double;
} request;

static inline double finished(request r, double drawn) {
    const double x = r.offset + r.scale * drawn;
    return r.limit < x ? r.limit : x;
}

static void fill(pcg64 *generator, request r, int64_t count, void *to) {
    double block[BLOCK] = {0};
    for (int64_t first = 0; first < count; first += BLOCK) {
        const int64_t size = count - first < BLOCK ? count - first : BLOCK;
        if (r.layers != NULL)
            draw_normal(generator, r.layers, block, block + size);
        else
            draw_uniform(generator, block, block + size);
        for (int64_t i = 0; r.is_double && i < size; i++) ((double *)to)[first + i] = finished(r, block[i]);
        for (int64_t i = 0; !r.is_double && i < size; i++) ((float *)to)[first + i] = (float)finished(r, block[i]);
    }
}

/*
 * draw(out, count, is_double, generator, layers or None, offset, scale, limit): fills `out` with min(offset + scale * x, limit).
 * `generator` is a buffer with the four words of a pcg64, and is advanced.
 */
PyObject *st_py_draw(PyObject *module, PyObject *arguments) {
    PyObject *out, *of_generator, *of_layers;
    long long count;
    request r = {.layers = NULL};
    st_py_views views = {.count = 0};
    (void)module;
    if (!PyArg_ParseTuple(arguments, "OLpOOddd:draw", &out, &count, &r.is_double, &of_generator, &of_layers, &r.offset, &r.scale, &r.limit))
        return NULL;
    void *to = st_py_views_open(&views, out, "out", count, r.is_double ? sizeof(double) : sizeof(float), 1);
    pcg64 *generator = to == NULL ? NULL : st_py_views_open(&views, of_generator, "generator", 4, sizeof(uint64_t), 1);
    if (generator != NULL && of_layers != Py_None)
        r.layers = st_py_views_open(&views, of_layers, "layers", sizeof(ziggurat) / sizeof(double), sizeof(double), 0);
    const int is_ready = generator != NULL && (of_layers == Py_None || r.layers != NULL);
    if (is_ready) {
        PyThreadState *saved = PyEval_SaveThread();
        fill(generator, r, count, to);
        PyEval_RestoreThread(saved);
    }
    st_py_views_close(&views);
    return is_ready ? Py_NewRef(Py_None) : NULL;
}
