/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_lost_driver.c - a driver that loses its device, as a GPU does that hangs or is unplugged: an error, and the process goes on. */
#define _GNU_SOURCE /* setenv under -std=c17 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "wgpu_devices.h"

#include "wgpu/native/device_state.h"
#include "wgpu/native/record.h"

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

/* It is found out by a look at a fence, and by a submission. */
static void test_a_driver_loses_its_device(void **state) {
    (void)state;
    enum { BYTES = 4096 };
    static uint32_t words[BYTES / 4];
    if (getenv("ST_TEST_WGPU") == NULL || !wrap_driver()) skip();
    for (int looks = 0; looks < 2; looks++) {
        st_gpu_buffer *buffer;
        st_gpu_ticket ticket;
        int done;
        unsetenv("ST_TEST_DRIVER_LOST");
        st_wgpu_device *device = st_test_wgpu_device();
        assert_non_null(device);
        assert_int_equal(st_wgpu_device_open(device, NULL), ST_OK);
        assert_int_equal(st_wgpu_buffer_take(device, ST_GPU_USE_STORAGE, BYTES, &buffer), ST_OK);
        assert_int_equal(st_wgpu_download(device, buffer->handle, 0, words, BYTES), ST_OK);
        assert_int_equal(st_wgpu_mark(device, &ticket), ST_OK);
        setenv("ST_TEST_DRIVER_LOST", "1", 1);
        if (looks) assert_int_equal(st_wgpu_wait(device, ticket, 0, &done), ST_E_DEVICE);
        assert_int_equal(st_wgpu_download(device, buffer->handle, 0, words, BYTES), ST_E_DEVICE);
        assert_non_null(strstr(st_last_message(), "was lost"));
        st_wgpu_buffer_give(device, buffer);
        device->timeout = 1; /* what it still owes never comes: closing it takes this long */
        st_wgpu_device_close(device);
    }
    remove(described);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_driver_loses_its_device)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
