/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_lost_driver.c - a driver that loses its device, drops work or runs out of memory: an error, and the process goes on. */
#define _GNU_SOURCE /* setenv */
#include <dlfcn.h>
#include <limits.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "wgpu_devices.h"

#include "engine/context_state.h"
#include "gpu/select/fit.h"
#include "losing_driver.h"
#include "spiraltorch/spiraltorch.h"
#include "wgpu/native/device_state.h"
#include "wgpu/native/record.h"
#include "wgpu/wgpu_backend.h"

#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/lsan_interface.h>

/* What belongs to a lost device is never given back: its driver may write there still. */
__attribute__((visibility("default"))) int __lsan_is_turned_off(void) { return 1; }
#endif

static const char described[] = "losing_driver.json";

/* Puts losing_driver.c before the driver that VK_ICD_FILENAMES describes. 0: there is none. */
static int wrap_driver(void) {
    char text[1024] = "", folder[512], driver[1024], name[512];
    const char *description = getenv("VK_ICD_FILENAMES");
    FILE *file = description == NULL ? NULL : fopen(description, "r");
    if (file == NULL) return 0;
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    const char *path = strstr(text, "\"library_path\"");
    if (path == NULL || sscanf(path + 14, " : \"%511[^\"]", name) != 1) return 0;
    /* A path with a slash is meant from the description's folder on. */
    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(description, '/') + 1 - description), description);
    snprintf(driver, sizeof driver, "%s%s", name[0] == '/' || strchr(name, '/') == NULL ? "" : folder, name);
    setenv("ST_TEST_DRIVER", driver, 1);
    file = fopen(described, "w");
    assert_non_null(file);
    fprintf(file, "{\"file_format_version\": \"1.0.0\", \"ICD\": {\"library_path\": \"%s\", \"api_version\": \"1.1.0\"}}\n",
            ST_LOSING_DRIVER);
    fclose(file);
    setenv("VK_ICD_FILENAMES", described, 1);
    return 1;
}

static st_losing *losing; /* NULL if there is no driver to wrap */

static int set_up(void **state) {
    (void)state;
    if (getenv("ST_TEST_WGPU") != NULL && wrap_driver()) losing = dlsym(dlopen(ST_LOSING_DRIVER, RTLD_NOW), "st_test_losing");
    return 0;
}

static int tear_down(void **state) {
    (void)state;
    remove(described);
    return 0;
}

static void assert_fine(st_status status) {
    if (status != ST_OK) fail_msg("%s: %s", st_status_name(status), st_last_message());
}

static void stop_faults(void) {
    if (losing == NULL) skip();
    *losing = (st_losing){.bytes = losing->bytes};
}

/* ---- a word on the device, and work that changes it ---- */

typedef struct scene {
    st_wgpu_device *device;
    st_gpu_buffer *source, *word;
} scene;

static void put_increment(st_gpu_text *text) {
    st_gpu_put(text, "@group(0) @binding(6) var<storage, read_write> state: array<u32>;\n"
                     "@compute @workgroup_size(1) fn main() { state[0] += 1u; }\n");
}

static const st_gpu_kernel incrementing = {.name = "increment", .write = put_increment};

/* Appends a pass that adds 1 to the word. The kernel reads no parameters, so their buffer can be given back at once. */
static st_status increment(const scene *s, WGPUCommandEncoder encoder, st_gpu_timer *timer) {
    static const st_gpu_program program = {.count = 1, .steps = {{.variant = {.kernel = &incrementing}, .groups = {1, 1}}}};
    const st_gpu_bindings bindings = {.span = {[ST_GPU_STATE] = {s->word->handle, 0, s->word->bytes}}, .timer = timer};
    st_gpu_buffer *numbers;
    const st_status status = st_gpu_record(&st_wgpu_calls, s->device, &program, &bindings, encoder, &numbers);
    st_wgpu_buffer_give(s->device, numbers);
    return status;
}

static st_status submit_increment(const scene *s, st_gpu_timer *timer, st_gpu_ticket *ticket) {
    WGPUCommandEncoder encoder;
    const st_status status = st_wgpu_encoder(s->device, &encoder);
    if (status != ST_OK) return status;
    return st_gpu_submit_or_drop(&st_wgpu_calls, s->device, encoder, increment(s, encoder, timer), "a test", ticket);
}

static st_status copy_word(const scene *s, WGPUCommandEncoder encoder, const st_gpu_buffer *from, const st_gpu_buffer *to) {
    return st_wgpu_calls.copy(s->device, encoder, "a test", &(st_gpu_span){from->handle, 0, 4}, to->handle, 0);
}

static uint32_t read_word(const scene *s) {
    uint32_t word;
    assert_fine(st_wgpu_download(s->device, s->word->handle, 0, &word, 4));
    return word;
}

static scene scene_on(st_wgpu_device *device) {
    scene s = {.device = device};
    assert_fine(st_wgpu_device_open(device, NULL));
    assert_fine(st_wgpu_buffer_take(device, ST_GPU_USE_STORAGE, 4, &s.source));
    assert_fine(st_wgpu_buffer_take(device, ST_GPU_USE_STORAGE, 4, &s.word));
    assert_fine(st_wgpu_upload(device, s.word->handle, 0, &(uint32_t){0}, 4));
    assert_int_equal(read_word(&s), 0);
    return s;
}

static scene open_scene(void) {
    stop_faults();
    st_wgpu_device *device = st_test_wgpu_device();
    assert_non_null(device);
    return scene_on(device);
}

static void give_buffers(const scene *s) {
    st_wgpu_buffer_give(s->device, s->source);
    st_wgpu_buffer_give(s->device, s->word);
}

static void close_scene(const scene *s) {
    give_buffers(s);
    st_wgpu_device_close(s->device);
}

/* ---- losses ---- */

/* It is found out by a look at a fence, and by a submission. */
static void test_a_driver_loses_its_device(void **state) {
    (void)state;
    for (int looks = 0; looks < 2; looks++) {
        const scene s = open_scene();
        st_gpu_ticket ticket;
        uint32_t word;
        int done;
        assert_fine(st_wgpu_mark(s.device, &ticket));
        losing->tells_polls = 1;
        if (looks) assert_int_equal(st_wgpu_wait(s.device, ticket, 0, &done), ST_E_DEVICE);
        assert_int_equal(st_wgpu_download(s.device, s.word->handle, 0, &word, 4), ST_E_DEVICE);
        assert_non_null(strstr(st_last_message(), "was lost"));
        s.device->timeout = 0.1; /* what it still owes never comes: closing it takes this long */
        close_scene(&s);
    }
}

/* The submission has five command buffers that matter: an upload, a copy, two passes and another copy. The rest hold only barriers. */
static void test_each_dropped_command_buffer_is_noticed(void **state) {
    (void)state;
    scene s = open_scene();
    int losses = 0;
    for (uint32_t drop = 1, was_dropped = 1; was_dropped; drop++) {
        WGPUCommandEncoder encoder;
        st_gpu_ticket ticket;
        assert_fine(st_wgpu_upload(s.device, s.source->handle, 0, &(uint32_t){100 * drop}, 4));
        assert_fine(st_wgpu_encoder(s.device, &encoder));
        assert_fine(copy_word(&s, encoder, s.source, s.word));
        for (int pass = 0; pass < 2; pass++) assert_fine(increment(&s, encoder, NULL));
        assert_fine(copy_word(&s, encoder, s.word, s.source));
        losing->drop = drop;
        assert_fine(st_wgpu_submit(s.device, encoder, "a test", &ticket));
        was_dropped = losing->drop == 0;
        losing->drop = 0;
        if (st_wgpu_finish(s.device, ticket, "a test") == ST_OK) {
            uint32_t result;
            assert_fine(st_wgpu_download(s.device, s.source->handle, 0, &result, 4));
            assert_int_equal(result, 100 * drop + 2);
            continue;
        }
        assert_non_null(strstr(st_last_message(), "was lost: its driver dropped work"));
        losses++;
        close_scene(&s);
        s = open_scene();
    }
    assert_int_equal(losses, 5);
    close_scene(&s);
}

/* Returns when the queue is done, without a call of ours that could compare a receipt. */
static void let_the_queue_finish(st_wgpu_device *device) {
    while (atomic_load(&device->answered) < device->asked) device->opened.call->InstanceProcessEvents(device->opened.instance);
}

/* After a reset, submitting to the device or releasing it would end the process, whichever call of ours comes first. */
static void test_a_reset_that_no_poll_reports(void **state) {
    (void)state;
    enum { WAIT, SUBMIT, CLOSE, TIME_OUT };
    for (int next = WAIT; next <= TIME_OUT; next++) {
        const scene s = open_scene();
        st_gpu_ticket ticket;
        losing->reset = 1;
        losing->stalls = next == TIME_OUT;
        assert_fine(submit_increment(&s, NULL, &ticket));
        if (next == TIME_OUT) s.device->timeout = 0.001;
        if (next == WAIT || next == TIME_OUT) assert_int_equal(st_wgpu_finish(s.device, ticket, "a test"), ST_E_DEVICE);
        losing->stalls = 0;
        let_the_queue_finish(s.device);
        if (next != CLOSE) assert_int_equal(submit_increment(&s, NULL, &ticket), ST_E_DEVICE);
        s.device->timeout = 60;
        close_scene(&s);
    }
}

/* The caller's own poll has mapped a receipt, and the mapping goes with the device. */
static void test_a_caller_destroys_its_device(void **state) {
    (void)state;
    const scene owner = open_scene();
    const st_wgpu_opened *opened = &owner.device->opened;
    const st_wgpu_settings settings = {.library = getenv("ST_WGPU_LIBRARY")};
    st_wgpu_device *adopted;
    st_gpu_ticket ticket;
    assert_fine(st_wgpu_device_adopt(&owner.device->host, &settings, opened->instance, opened->device, &adopted));
    const scene s = scene_on(adopted);
    assert_fine(submit_increment(&s, NULL, &ticket));
    let_the_queue_finish(adopted);
    st_wgpu_device_kill(owner.device, "a test destroyed it");
    opened->call->InstanceProcessEvents(opened->instance);
    assert_int_equal(st_wgpu_finish(adopted, ticket, "a test"), ST_E_DEVICE);
    close_scene(&s);
    close_scene(&owner);
}

/* ---- no false losses ---- */

static void test_encoders_are_submitted_in_any_order_or_never(void **state) {
    (void)state;
    const scene s = open_scene();
    const st_wgpu_opened *opened = &s.device->opened;
    WGPUCommandEncoder ours[4];
    for (int i = 0; i < 4; i++) {
        assert_fine(st_wgpu_encoder(s.device, &ours[i]));
        assert_fine(copy_word(&s, ours[i], s.word, s.source));
        for (int pass = 0; pass <= i; pass++) assert_fine(increment(&s, ours[i], NULL));
    }
    /* The caller's encoder may get the address of the dropped one. */
    st_wgpu_encoder_drop(s.device, ours[0]);
    WGPUCommandEncoder theirs = opened->call->DeviceCreateCommandEncoder(opened->device, NULL);
    assert_fine(copy_word(&s, theirs, s.word, s.source));
    assert_fine(increment(&s, theirs, NULL));
    WGPUCommandBuffer commands = opened->call->CommandEncoderFinish(theirs, NULL);

    (void)copy_word(&s, ours[1], s.word, s.word); /* invalid, which only finishing the encoder may reveal */
    assert_int_equal(st_wgpu_submit(s.device, ours[1], "a test", NULL), ST_E_UNSUPPORTED);
    assert_fine(st_wgpu_submit(s.device, ours[3], "a test", NULL));
    assert_int_equal(read_word(&s), 4);
    opened->call->QueueSubmit(opened->queue, 1, &commands);
    assert_fine(st_wgpu_submit(s.device, ours[2], "a test", NULL));
    assert_int_equal(read_word(&s), 4 + 1 + 3);
    opened->call->CommandBufferRelease(commands);
    opened->call->CommandEncoderRelease(theirs);
    close_scene(&s);
}

static void test_the_numbers_wrap_around(void **state) {
    (void)state;
    const scene s = open_scene();
    st_wgpu_receipts *receipts = &s.device->receipts;
    receipts->latest = (st_wgpu_receipt){.count = UINT32_MAX - 2, .serial = UINT32_MAX - 4};
    assert_fine(st_wgpu_upload(s.device, receipts->counter, 0, &receipts->latest, sizeof receipts->latest));
    for (int i = 0; i < 10; i++) assert_fine(submit_increment(&s, NULL, NULL));
    assert_int_equal(read_word(&s), 10);
    assert_int_equal(receipts->latest.count, 7);
    close_scene(&s);
}

/* No slot is reused before its receipt was compared: the submission that needs one waits, here until the timeout. */
static void test_a_submission_waits_only_when_all_receipts_are_in_flight(void **state) {
    (void)state;
    const scene s = open_scene();
    for (int round = 0; round < 2; round++) {
        losing->stalls = 1;
        losing->submissions = 0;
        for (int i = 0; i < ST_WGPU_RECEIPTS; i++) assert_fine(submit_increment(&s, NULL, NULL));
        assert_int_equal(losing->submissions, ST_WGPU_RECEIPTS);
        if (round == 1) break;
        losing->stalls = 0;
        assert_int_equal(read_word(&s), ST_WGPU_RECEIPTS);
    }
    s.device->timeout = 0.01;
    assert_int_equal(submit_increment(&s, NULL, NULL), ST_E_DEVICE);
    assert_non_null(strstr(st_last_message(), "did not finish within"));
    losing->stalls = 0;
    s.device->timeout = 60;
    close_scene(&s);
}

enum { THREADS = 4, ROUNDS = 40, COLUMNS = 64 };

typedef struct worker {
    scene scene;
    st_context *context;
    const st_plan *plan;
    st_status status;
    int right_answers;
} worker;

static st_status select_once(worker *w, int round) {
    float row[COLUMNS], best = 0;
    for (int i = 0; i < COLUMNS; i++) row[i] = (float)(i * 37 % COLUMNS + round);
    const st_rank_buffers buffers = {.struct_size = sizeof buffers, .input = row, .values = &best};
    const st_status status = st_execute_rank(w->context, w->plan, &buffers);
    w->right_answers += best == (float)(COLUMNS - 1 + round);
    return status;
}

/* Records a pass and an invalid copy, and then drops the encoder or has its submission rejected. */
static st_status fail_while_recording(const scene *s, int submits) {
    WGPUCommandEncoder encoder;
    const st_status status = st_wgpu_encoder(s->device, &encoder);
    if (status != ST_OK) return status;
    (void)increment(s, encoder, NULL);
    (void)copy_word(s, encoder, s->word, s->word);
    if (submits) return st_wgpu_submit(s->device, encoder, "a test", NULL) == ST_E_UNSUPPORTED ? ST_OK : ST_E_STATE;
    st_wgpu_encoder_drop(s->device, encoder);
    return ST_OK;
}

static void *work(void *argument) {
    worker *w = argument;
    st_gpu_timer timer = {0};
    const int has_timer = st_wgpu_calls.open_timer(w->scene.device, &timer) == ST_OK;
    for (int round = 0; round < ROUNDS && w->status == ST_OK; round++) {
        double ns;
        w->status = submit_increment(&w->scene, has_timer ? &timer : NULL, NULL);
        if (w->status == ST_OK) w->status = fail_while_recording(&w->scene, round % 2);
        if (w->status == ST_OK) w->status = select_once(w, round);
        while (has_timer && !st_wgpu_calls.read_timer(w->scene.device, &timer, &ns)) sched_yield();
    }
    st_wgpu_calls.close_timer(w->scene.device, &timer);
    return NULL;
}

static void test_threads_select_fail_and_time(void **state) {
    (void)state;
    worker workers[THREADS];
    pthread_t threads[THREADS];
    st_context *context;
    st_rank_request request;
    st_plan plan;
    stop_faults();
    st_rank_request_init(&request, ST_TOPK, 1, COLUMNS, 1);
    request.outputs = ST_OUT_VALUES;
    assert_fine(st_context_create(NULL, &context));
    assert_fine(st_plan_request(context, &request, "wgpu:0", NULL, &plan));
    const st_gpu_self *gpu = context->registry.items[ST_BACKEND_WGPU - 1].backend.self;
    for (int i = 0; i < THREADS; i++) workers[i] = (worker){.scene = scene_on(gpu->device), .context = context, .plan = &plan};
    for (int i = 0; i < THREADS; i++) assert_int_equal(pthread_create(&threads[i], NULL, work, &workers[i]), 0);
    for (int i = 0; i < THREADS; i++) pthread_join(threads[i], NULL);
    for (int i = 0; i < THREADS; i++) {
        assert_int_equal(read_word(&workers[i].scene), ROUNDS);
        assert_int_equal(workers[i].status, ST_OK);
        assert_int_equal(workers[i].right_answers, ROUNDS);
        give_buffers(&workers[i].scene);
    }
    st_context_destroy(context);
}

/* ---- a full GPU ---- */

enum { MIB = 1 << 20 };

/* Forbids further allocations from the driver, and fills wgpu's blocks with buffers of the pool, except for gaps of under 4 MiB. */
static st_gpu_buffer *fill_memory(const scene *s) {
    st_gpu_buffer *all = NULL, *buffer;
    losing->max_bytes = losing->bytes;
    while (st_wgpu_buffer_take(s->device, ST_GPU_USE_READBACK, 4 * MIB, &buffer) == ST_OK) {
        buffer->next = all;
        all = buffer;
    }
    return all;
}

/* Gives up to `count` buffers of a list to the pool, and returns the rest. */
static st_gpu_buffer *give_back(const scene *s, st_gpu_buffer *list, int count) {
    for (st_gpu_buffer *next; list != NULL && count-- > 0; list = next) {
        next = list->next;
        st_wgpu_buffer_give(s->device, list);
    }
    return list;
}

static void test_an_upload_that_does_not_fit_keeps_the_device(void **state) {
    (void)state;
    static char zeros[6 * MIB];
    const scene s = open_scene();
    st_gpu_buffer *target;
    assert_fine(st_wgpu_buffer_take(s.device, ST_GPU_USE_STORAGE, sizeof zeros, &target));
    st_gpu_buffer *filling = fill_memory(&s);
    assert_int_equal(st_wgpu_upload(s.device, target->handle, 0, zeros, sizeof zeros), ST_E_MEMORY);
    assert_fine(submit_increment(&s, NULL, NULL));
    assert_int_equal(read_word(&s), 1);

    /* The first upload fits once the pool is emptied, and the second once the first has run. */
    filling = give_back(&s, filling, 2);
    for (int i = 0; i < 4; i++) assert_fine(st_wgpu_upload(s.device, target->handle, 0, zeros, sizeof zeros));
    give_back(&s, filling, INT_MAX);
    st_wgpu_buffer_give(s.device, target);
    close_scene(&s);
}

/* The last gap is as large as the upload. If that took all of it, the next submission could not stage its serial number. */
static void test_an_upload_leaves_room_for_its_submission(void **state) {
    (void)state;
    enum { MAX_BUFFERS = 256 };
    static char zeros[MIB];
    const WGPUBufferUsage usage = WGPUBufferUsage_MapWrite | WGPUBufferUsage_CopySrc;
    const scene s = open_scene();
    WGPUBuffer target, gap, filling[MAX_BUFFERS];
    int count = 0;
    assert_fine(st_wgpu_buffer_make(s.device, WGPUBufferUsage_CopyDst, MIB, &target));
    assert_fine(st_wgpu_buffer_make(s.device, usage, MIB, &gap));
    losing->max_bytes = losing->bytes;
    for (uint64_t bytes = 64 * MIB; bytes >= 4; bytes /= 2)
        while (st_wgpu_buffer_make(s.device, usage, bytes, &filling[count]) == ST_OK) assert_in_range(++count, 1, MAX_BUFFERS - 1);
    st_wgpu_buffer_free(s.device, gap);
    assert_int_equal(st_wgpu_upload(s.device, target, 0, zeros, MIB), ST_E_MEMORY);
    assert_int_equal(read_word(&s), 0);
    while (count > 0) st_wgpu_buffer_free(s.device, filling[--count]);
    st_wgpu_buffer_free(s.device, target);
    close_scene(&s);
}

/* The upload needs a block of its own, and so does its trial. */
static void test_a_discrete_gpu_makes_no_trial(void **state) {
    (void)state;
    static char zeros[6 * MIB];
    int64_t allocations[2];
    for (int is_discrete = 0; is_discrete < 2; is_discrete++) {
        const scene s = open_scene();
        st_gpu_buffer *target;
        s.device->is_discrete = is_discrete;
        assert_fine(st_wgpu_buffer_take(s.device, ST_GPU_USE_STORAGE, sizeof zeros, &target));
        st_gpu_buffer *filling = fill_memory(&s);
        stop_faults();
        assert_fine(st_wgpu_upload(s.device, target->handle, 0, zeros, sizeof zeros));
        allocations[is_discrete] = losing->allocations;
        give_back(&s, filling, INT_MAX);
        st_wgpu_buffer_give(s.device, target);
        close_scene(&s);
    }
    assert_true(allocations[1] < allocations[0]);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_driver_loses_its_device),
                                       cmocka_unit_test(test_each_dropped_command_buffer_is_noticed),
                                       cmocka_unit_test(test_a_reset_that_no_poll_reports),
                                       cmocka_unit_test(test_a_caller_destroys_its_device),
                                       cmocka_unit_test(test_encoders_are_submitted_in_any_order_or_never),
                                       cmocka_unit_test(test_the_numbers_wrap_around),
                                       cmocka_unit_test(test_a_submission_waits_only_when_all_receipts_are_in_flight),
                                       cmocka_unit_test(test_threads_select_fail_and_time),
                                       cmocka_unit_test(test_an_upload_that_does_not_fit_keeps_the_device),
                                       cmocka_unit_test(test_an_upload_leaves_room_for_its_submission),
                                       cmocka_unit_test(test_a_discrete_gpu_makes_no_trial)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
