/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* patches.c - patches of relations: scheduled, folded, read from a file, blended within bounds, and drawn. */
#include <stdio.h>

#include "show.h"

static void use_stream(st_fractal_scheduler *scheduler) {
    const int64_t shape[] = {2, 7};
    const float patches[] = {1, 0, 1, 1, 2, 3, 4, 3, 0.5f, 2, 5, 6, 7, 8};
    st_npy_writer *writer = NULL;
    st_fractal_stream *stream = NULL;
    int64_t pushed = 0;
    MUST(st_npy_create(NULL, "patches.npy", ST_F32, 2, shape, &writer));
    MUST(st_npy_append(writer, patches, 14));
    MUST(st_npy_commit(writer));
    MUST(st_fractal_stream_open(scheduler, "patches.npy", &stream));
    MUST(st_fractal_stream_push(stream, 10, &pushed));
    st_fractal_stream_close(stream);
    show_one("streamed", (double)pushed);
    remove("patches.npy");
}

static void use_envelope(const st_fractal_patch *patch, st_tensor *relation) {
    st_topos *topos = NULL;
    st_fractal_envelope *envelope = NULL;
    st_fractal_patch blended = {.struct_size = sizeof blended, .relation = relation};
    MUST(st_topos_create(NULL, -1, 0, 6, 4, 100, &topos));
    MUST(st_fractal_envelope_create(NULL, topos, 2, 2, &envelope));
    MUST(st_fractal_envelope_blend(envelope, patch));
    MUST(st_fractal_envelope_read(envelope, &blended));
    show_tensor("blended", relation);
    st_fractal_envelope_clear(envelope);
    REFUSED(st_fractal_envelope_read(envelope, &blended));
    st_fractal_envelope_destroy(envelope);
    st_topos_destroy(topos);
}

static void use_canvas(st_fractal_scheduler *scheduler) {
    uint8_t colours[1024];
    const uint8_t *pixels = NULL;
    st_canvas *canvas = NULL;
    show_text("palette", st_palette_name(ST_PALETTE_EMBER));
    MUST(st_palette_colours(ST_PALETTE_GREY, colours));
    show_int("from black to white", (int64_t[]){colours[0], colours[3], colours[1020], colours[1023]}, 4);
    MUST(st_canvas_create(scheduler, 2, 2, ST_PALETTE_GREY, &canvas));
    MUST(st_canvas_set_range(canvas, 4, 7));
    MUST(st_canvas_refresh(canvas, &pixels));
    show_int("size, first and last pixel", (int64_t[]){st_canvas_width(canvas), st_canvas_height(canvas), pixels[0], pixels[12]}, 4);
    st_canvas_destroy(canvas);
}

void use_patches(void) {
    const float numbers[] = {1, 2, 3, 4};
    st_tensor *relation = NULL, *folded = NULL;
    st_fractal_scheduler *scheduler = NULL;
    int32_t taken = 0;
    st_fractal_counts counts = {.struct_size = sizeof counts};
    MUST(st_tensor_from_data(NULL, 2, 2, numbers, &relation));
    MUST(st_fractal_scheduler_create(NULL, 3, 2, 2, &scheduler));
    show_int("shape", (int64_t[]){st_fractal_scheduler_rows(scheduler), st_fractal_scheduler_cols(scheduler)}, 2);
    st_fractal_patch patch = {.struct_size = sizeof patch, .depth = 1, .coherence = 1, .tension = 0.5f, .relation = relation};
    MUST(st_fractal_push(scheduler, &patch));
    use_stream(scheduler);
    MUST(st_fractal_pop(scheduler, &patch, &taken));
    MUST(st_fractal_fold_coherence(scheduler, &folded));
    show_tensor("folded", folded);
    st_tensor_destroy(folded);
    MUST(st_fractal_fold_coherence_into(scheduler, &patch));
    show_double("taken, coherence, tension, depth", (double[]){taken, (double)patch.coherence, (double)patch.tension, patch.depth}, 4);
    MUST(st_fractal_get_counts(scheduler, &counts));
    show_int("counts", (int64_t[]){counts.pushed, counts.popped, counts.recycled, counts.resident}, 4);
    use_canvas(scheduler);
    st_fractal_scheduler_destroy(scheduler);
    st_tensor *blended = NULL;
    MUST(st_tensor_create(NULL, 2, 2, &blended));
    use_envelope(&patch, blended);
    st_tensor_destroy(blended);
    st_tensor_destroy(relation);
}
