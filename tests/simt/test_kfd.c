/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* test_kfd.c - AMD's GPUs as Linux lists them, from a folder of nodes like the kernel's. */
#define _GNU_SOURCE /* nftw */
#include <dlfcn.h>
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/memory.h"
#include "simt/native/compile.h"
#include "simt/native/kfd.h"
#include "simt/native/simt_device.h"
#include "simt/native/simt_library.h"
#include "simt/simt_backend.h"
#include "simt/simt_probe.h"

static char folder[] = "/tmp/st-kfd-XXXXXX";

static void write_file(const char *name, const char *text) {
    char path[200];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    for (char *slash = strchr(path + sizeof folder, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    assert_int_equal(fclose(file), 0);
}

/* A processor, an MI250, a node whose properties may not be read, and a Radeon. */
static int set_up(void **state) {
    (void)state;
    if (mkdtemp(folder) == NULL) return -1;
    write_file("0/properties", "cpu_cores_count 64\nsimd_count 0\ngfx_target_version 0\n");
    write_file("1/properties", "simd_count 440\nsimd_per_cu 4\nwave_front_size 64\ngfx_target_version 90010\nunique_id 81985529216486895\n"
                               "vendor_id 4098\ndevice_id 29711\n");
    write_file("1/mem_banks/0/properties", "heap_type 1\nsize_in_bytes 68702699520\nwidth 4096\nmem_clk_max 1600\n");
    write_file("2/name", "\n");
    write_file("3/properties", "not a number\nsimd_count 64\nsimd_per_cu 2\nwave_front_size 32\ngfx_target_version 110001\nunique_id 0\n");
    return 0;
}

static int remove_it(const char *path, const struct stat *about, int type, struct FTW *place) {
    (void)about, (void)type, (void)place;
    return remove(path);
}

static int tear_down(void **state) {
    (void)state;
    return nftw(folder, remove_it, 8, FTW_DEPTH | FTW_PHYS);
}

static void test_nodes_are_read(void **state) {
    (void)state;
    st_kfd_gpu gpus[4];
    int32_t there;
    assert_int_equal(st_kfd_list(folder, gpus, 4, &there), 2);
    assert_int_equal(there, 1);
    assert_string_equal(gpus[0].architecture, "gfx90a");
    assert_true(gpus[0].pci == 0x1002740f && gpus[1].pci == 0);
    assert_string_equal(gpus[0].uuid, "GPU-0123456789abcdef");
    assert_int_equal(gpus[0].units, 110);
    assert_int_equal(gpus[0].lanes, 64);
    assert_true(gpus[0].bandwidth == 1638.4e9);
    assert_string_equal(gpus[1].architecture, "gfx1101");
    assert_string_equal(gpus[1].uuid, "");
    assert_int_equal(gpus[1].lanes, 32);
    assert_true(gpus[1].bandwidth == 0);
    assert_int_equal(st_kfd_list(folder, gpus, 1, &there), 1);
    assert_int_equal(st_kfd_list("/nowhere", gpus, 4, &there), 0);
    assert_int_equal(there, 0);
}

static void test_some_are_chosen(void **state) {
    (void)state;
    static const struct {
        const char *visible, *first;
        int32_t count;
    } cases[] = {
        {NULL, "gfx90a", 2}, {"1,0", "gfx1101", 2}, {" 1", "gfx1101", 1},   {"GPU-0123", "gfx90a", 1},
        {"", "", 0},         {"-1,0", "", 0},       {"0,7,1", "gfx90a", 1}, {"GPU-4b2c1a9f-8d3e-6f7a-b5c9-2e4d8a1f6c3b,1", "gfx90a", 2}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        st_kfd_gpu gpus[2];
        int32_t there;
        assert_int_equal(st_kfd_list(folder, gpus, 2, &there), 2);
        assert_int_equal(st_kfd_choose(cases[i].visible, gpus, 2), cases[i].count);
        if (cases[i].count > 0) assert_string_equal(gpus[0].architecture, cases[i].first);
    }
}

/* HIP's own variable counts before CUDA's, where it is not empty. */
static void test_which_variable_counts(void **state) {
    (void)state;
    static const char *const cases[][3] = {{"1", "0", "1"}, {"", "0", "0"},   {NULL, "0", "0"},
                                           {"", "", NULL},  {"", NULL, NULL}, {NULL, NULL, NULL}};
    const st_context_options options = {.struct_size = sizeof options};
    void *const settings = malloc(st_hip_probe.settings_bytes);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (int own = 1; own >= 0; own--) {
            const char *const name = own ? "HIP_VISIBLE_DEVICES" : "CUDA_VISIBLE_DEVICES", *const value = cases[i][1 - own];
            assert_int_equal(value == NULL ? unsetenv(name) : setenv(name, value, 1), 0);
        }
        memset(settings, 0, st_hip_probe.settings_bytes);
        assert_int_equal(st_hip_probe.read(&options, settings), ST_OK);
        const char *const visible = ((const st_simt_settings *)settings)->visible; /* they begin with these */
        if (cases[i][2] == NULL)
            assert_null(visible);
        else
            assert_string_equal(visible, cases[i][2]);
    }
    unsetenv("HIP_VISIBLE_DEVICES");
    unsetenv("CUDA_VISIBLE_DEVICES");
    free(settings);
}

/* Whether HIP is found by the names that it has; in a program of its own, for which the loader looks in a folder of ours. */
static int find_hip(void) {
    const st_simt_settings settings = {.hip_library = NULL};
    st_simt_library *library;
    st_host host;
    Dl_info found;
    void *place;
    if (st_host_resolve(NULL, &host) != ST_OK || st_simt_library_open_hip(&host, &settings, &library) != ST_OK) return 1;
    memcpy(&place, &library->cuda.init, sizeof place);
    const int is_ours = dladdr(place, &found) != 0 && strstr(found.dli_fname, "libamdhip64.so.8") != NULL;
    st_simt_library_drop(library);
    return !is_ours;
}

/* Lists the GPUs as under WSL, which has no amdkfd. */
static st_status find_without_amdkfd(const char *hip_library) {
    const st_simt_settings settings = {.hip_library = hip_library, .kfd_nodes = "/nowhere"};
    st_simt_found found = {0};
    st_host host;
    st_status status = st_host_resolve(NULL, &host);
    if (status == ST_OK) status = st_simt_find_hip(&host, &settings, &found);

    while (found.count > 0) st_simt_device_close(found.devices[--found.count]);
    return status;
}

/* Returns the number of the first step that fails, or 0. */
static int follow_the_advice_for_wsl(void) {
    static const char name[] = "libamdhip64.so.8";
    if (find_without_amdkfd(NULL) != ST_E_DEVICE || strstr(st_last_message(), "needs AMD's ROCm") == NULL) return 1;

    void *hip = dlopen(name, RTLD_NOW); /* as PyTorch does */
    if (hip == NULL || find_without_amdkfd(NULL) != ST_E_DEVICE) return 2;
    if (strstr(st_last_message(), "set ST_HIP_LIBRARY=libamdhip64.so.8 ") == NULL || strstr(st_last_message(), "ROCm") != NULL) return 3;

    /* The emulator counts its devices only once it is initialized. */
    int (*count_devices)(int *), count;
    const void *symbol = dlsym(hip, "hipGetDeviceCount");
    memcpy(&count_devices, &symbol, sizeof symbol);
    if (count_devices(&count) == 0) return 4;

    return find_without_amdkfd(name) == ST_OK && count_devices(&count) == 0 ? 0 : 5;
}

/* Runs a part of this program in a new process, whose loader finds the emulator as libamdhip64.so.8. Returns its exit status. */
static int run_with_hip(const char *part) {
    char path[300], folders[300];
    int ended;
    snprintf(path, sizeof path, "%s/libamdhip64.so.8", folder);
    snprintf(folders, sizeof folders, "LD_LIBRARY_PATH=%s", folder);
    assert_int_equal(symlink(ST_SIMT_LIBRARY, path), 0);

    const pid_t child = fork();
    if (child == 0) {
        execle("/proc/self/exe", "test_kfd", part, (char *)NULL, (char *const[]){folders, NULL});
        _exit(127);
    }
    assert_int_equal(waitpid(child, &ended, 0), child);
    assert_int_equal(unlink(path), 0);
    assert_true(WIFEXITED(ended));
    return WEXITSTATUS(ended);
}

static void test_the_newest_hip_is_found(void **state) {
    (void)state;
    assert_int_equal(run_with_hip("find"), 0);
}

static void test_under_wsl_the_loaded_hip_is_named_but_not_initialized(void **state) {
    (void)state;
    assert_int_equal(run_with_hip("wsl"), 0);
}

/* Tests on the emulator must find the same devices on a machine with AMD GPUs. */
static void test_the_emulator_lists_its_own_gpus(void **state) {
    (void)state;
    const st_simt_settings settings = {.hip_library = ST_SIMT_LIBRARY, .kfd_nodes = folder};
    st_simt_found found;
    st_host host;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_simt_find_hip(&host, &settings, &found), ST_OK);
    assert_int_equal(found.count, 1);
    assert_true(found.infos[0].software);
    st_simt_device_close(found.devices[0]);
}

/* Opens the second of three emulated GPUs, as if Linux had listed it with the UUID of GPU `uuid_of`. */
static st_simt_device *open_second_gpu(unsigned char uuid_of) {
    const st_simt_settings settings = {.hip_library = ST_SIMT_LIBRARY, .kfd_nodes = folder};
    st_simt_found found;
    st_host host;
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    setenv("ST_SIMT_DEVICES", "3", 1);
    assert_int_equal(st_simt_find_hip(&host, &settings, &found), ST_OK);
    st_simt_device *device = found.devices[1];
    assert_int_equal(device->library->cuda.device_uuid(device->uuid, uuid_of), 0);
    assert_int_equal(st_simt_device_open(device), ST_OK);
    st_simt_device_close(found.devices[0]);
    st_simt_device_close(found.devices[2]);
    unsetenv("ST_SIMT_DEVICES");
    return device;
}

static void test_partitions_with_one_uuid_keep_their_positions(void **state) {
    (void)state;
    for (unsigned char gpu = 0; gpu < 3; gpu++)
        for (int is_partition = 1; is_partition >= 0; is_partition--) {
            if (is_partition) setenv("ST_SIMT_PARTITIONS", "1", 1);
            st_simt_device *device = open_second_gpu(gpu);
            unsetenv("ST_SIMT_PARTITIONS");
            assert_int_equal(device->ordinal, is_partition ? 1 : gpu);
            st_simt_device_close(device);
        }
}

/* Cached kernels and self-checks are stored under the key, and tuning tables and verdicts under the driver's name. */
static void test_an_upgrade_changes_the_key_but_not_the_driver(void **state) {
    (void)state;
    char keys[2][ST_GPU_COMPILER_KEY_BYTES];
    st_device_info infos[2];
    for (int i = 0; i < 2; i++) {
        setenv("ST_SIMT_HIP_VERSION", i == 0 ? "60443484" : "70253211", 1);
        st_simt_device *device = open_second_gpu(1);
        assert_int_equal(st_simt_compiler_key(device, keys[i]), ST_OK);
        infos[i] = device->info;
        st_simt_device_close(device);
    }
    unsetenv("ST_SIMT_HIP_VERSION");
    assert_string_not_equal(keys[0], keys[1]);
    assert_string_equal(infos[0].driver, infos[1].driver);
}

/* As in ROCm 7, the runtime has no compiler in it, and the loader does not search its directory. */
static void test_the_compiler_is_found_beside_the_runtime(void **state) {
    (void)state;
    const st_simt_settings settings = {.hip_library = ST_RUNTIME_WITHOUT_COMPILER};
    st_simt_library *library;
    st_host host;
    char path[1024];
    snprintf(path, sizeof path, "%.*s/libhiprtc.so.7", (int)(strrchr(settings.hip_library, '/') - settings.hip_library),
             settings.hip_library);
    unlink(path);
    assert_int_equal(symlink(ST_SIMT_LIBRARY, path), 0);
    assert_int_equal(st_host_resolve(NULL, &host), ST_OK);
    assert_int_equal(st_simt_library_open_hip(&host, &settings, &library), ST_OK);
    assert_int_equal(library->compilers[0].major, 12); /* the emulator's */
    st_simt_library_drop(library);
    assert_int_equal(unlink(path), 0);
}

static void test_a_missing_driver_is_named(void **state) {
    (void)state;
    assert_int_equal(find_without_amdkfd(NULL), ST_E_DEVICE);
    assert_non_null(strstr(st_last_message(), "amdkfd, is not loaded"));
    assert_non_null(strstr(st_last_message(), "under WSL, set ST_HIP_LIBRARY=libamdhip64.so"));
    assert_true(strlen(st_last_message()) <= 190); /* or the list of devices truncates it */
    assert_null(strchr(st_last_message(), '/'));   /* the report of `check` removes paths */
}

int main(int count, char **arguments) {
    if (count > 1) return strcmp(arguments[1], "wsl") == 0 ? follow_the_advice_for_wsl() : find_hip();
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_nodes_are_read),
                                       cmocka_unit_test(test_some_are_chosen),
                                       cmocka_unit_test(test_which_variable_counts),
                                       cmocka_unit_test(test_the_newest_hip_is_found),
                                       cmocka_unit_test(test_under_wsl_the_loaded_hip_is_named_but_not_initialized),
                                       cmocka_unit_test(test_the_emulator_lists_its_own_gpus),
                                       cmocka_unit_test(test_partitions_with_one_uuid_keep_their_positions),
                                       cmocka_unit_test(test_an_upgrade_changes_the_key_but_not_the_driver),
                                       cmocka_unit_test(test_the_compiler_is_found_beside_the_runtime),
                                       cmocka_unit_test(test_a_missing_driver_is_named)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
