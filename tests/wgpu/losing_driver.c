/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * losing_driver.c - a Vulkan driver that is the one that ST_TEST_DRIVER names, but loses work or runs out of memory as losing_driver.h
 * describes. The few Vulkan definitions that it needs are declared here, so it needs no headers.
 */
#include <dlfcn.h>
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "losing_driver.h"

typedef void (*function)(void);
typedef function (*finder)(void *object, const char *name);

enum { VULKAN_OUT_OF_DEVICE_MEMORY = -2, VULKAN_DEVICE_LOST = -4 };

__attribute__((visibility("default"))) extern st_losing st_test_losing;
st_losing st_test_losing;

/* ISO C has no conversion between the two kinds of pointers. */
static function find(const char *name) {
    void *const driver = dlopen(getenv("ST_TEST_DRIVER"), RTLD_NOW | RTLD_LOCAL);
    void *const symbol = driver == NULL ? NULL : dlsym(driver, name);
    function found;
    memcpy(&found, &symbol, sizeof found);
    return found;
}

static finder of_instance(void) { return (finder)find("vk_icdGetInstanceProcAddr"); }

static finder of_device;

/* ---- work ---- */

typedef struct submit_info { /* VkSubmitInfo */
    uint32_t type;
    const void *next;
    uint32_t wait_count;
    const void *waits, *wait_stages;
    uint32_t command_count;
    void *const *commands;
    uint32_t signal_count;
    const void *signals;
} submit_info;

static int32_t (*real_submit)(void *queue, uint32_t count, const submit_info *infos, uint64_t fence);
static int32_t (*real_poll)(void *device, uint64_t semaphore, uint64_t *value);
static int32_t (*real_wait)(void *device, const void *info, uint64_t timeout);

static int32_t submit(void *queue, uint32_t count, const submit_info *infos, uint64_t fence) {
    enum { MAX_COMMANDS = 256 };
    void *kept[MAX_COMMANDS];
    if (st_test_losing.reset == 2) return VULKAN_DEVICE_LOST;
    if (count != 1 || infos->command_count > MAX_COMMANDS) abort();
    submit_info rest = *infos;
    rest.commands = kept;
    rest.command_count = 0;
    for (uint32_t i = 0; i < infos->command_count && !st_test_losing.reset; i++)
        if (st_test_losing.drop == 0 || --st_test_losing.drop > 0) kept[rest.command_count++] = infos->commands[i];
    if (st_test_losing.reset) st_test_losing.reset = 2;
    st_test_losing.submissions++;
    return real_submit(queue, 1, &rest, fence);
}

static int32_t poll_semaphore(void *device, uint64_t semaphore, uint64_t *value) {
    *value = 0;
    if (st_test_losing.tells_polls) return VULKAN_DEVICE_LOST;
    return st_test_losing.stalls ? 0 : real_poll(device, semaphore, value);
}

static int32_t wait_for_semaphores(void *device, const void *info, uint64_t timeout) {
    return st_test_losing.reset == 2 ? VULKAN_DEVICE_LOST : real_wait(device, info, timeout);
}

/* ---- memory ---- */

typedef struct allocation_info { /* the start of VkMemoryAllocateInfo */
    uint32_t type;
    const void *next;
    uint64_t bytes;
} allocation_info;

static int32_t (*real_allocate)(void *device, const allocation_info *info, const void *allocator, uint64_t *memory);
static void (*real_free)(void *device, uint64_t memory, const void *allocator);

enum { MAX_BLOCKS = 1024 };
static struct block {
    uint64_t memory;
    int64_t bytes;
} blocks[MAX_BLOCKS];
static pthread_mutex_t blocks_lock = PTHREAD_MUTEX_INITIALIZER;

static void replace_block(uint64_t memory, struct block block) {
    int at = 0;
    pthread_mutex_lock(&blocks_lock);
    while (blocks[at].memory != memory)
        if (++at == MAX_BLOCKS) abort();
    st_test_losing.bytes += block.bytes - blocks[at].bytes;
    st_test_losing.allocations += block.memory != 0;
    blocks[at] = block;
    pthread_mutex_unlock(&blocks_lock);
}

static int32_t allocate(void *device, const allocation_info *info, const void *allocator, uint64_t *memory) {
    const int64_t bytes = (int64_t)info->bytes;
    if (st_test_losing.max_bytes > 0 && st_test_losing.bytes + bytes > st_test_losing.max_bytes) return VULKAN_OUT_OF_DEVICE_MEMORY;
    const int32_t error = real_allocate(device, info, allocator, memory);
    if (error == 0) replace_block(0, (struct block){*memory, bytes});
    return error;
}

static void free_memory(void *device, uint64_t memory, const void *allocator) {
    replace_block(memory, (struct block){0});
    real_free(device, memory, allocator);
}

/* ---- entry points ---- */

static function find_of_device(void *device, const char *name) {
    static const struct {
        const char *prefix; /* an extension's function has a suffix */
        void *real;
        function ours;
    } wrapped[] = {{"vkGetSemaphoreCounterValue", &real_poll, (function)poll_semaphore},
                   {"vkWaitSemaphores", &real_wait, (function)wait_for_semaphores},
                   {"vkQueueSubmit", &real_submit, (function)submit},
                   {"vkAllocateMemory", &real_allocate, (function)allocate},
                   {"vkFreeMemory", &real_free, (function)free_memory}};
    const function found = of_device(device, name);
    for (size_t i = 0; i < sizeof wrapped / sizeof wrapped[0] && found != NULL; i++) {
        const size_t length = strlen(wrapped[i].prefix);
        if (strncmp(name, wrapped[i].prefix, length) != 0 || (name[length] != '\0' && strcmp(name + length, "KHR") != 0)) continue;
        memcpy(wrapped[i].real, &found, sizeof found);
        return wrapped[i].ours;
    }
    return found;
}

/* What the Vulkan loader looks for in a driver. */
__attribute__((visibility("default"))) int32_t vk_icdNegotiateLoaderICDInterfaceVersion(uint32_t *version);
__attribute__((visibility("default"))) function vk_icdGetInstanceProcAddr(void *instance, const char *name);
__attribute__((visibility("default"))) function vk_icdGetPhysicalDeviceProcAddr(void *instance, const char *name);

int32_t vk_icdNegotiateLoaderICDInterfaceVersion(uint32_t *version) {
    return ((int32_t(*)(uint32_t *))find("vk_icdNegotiateLoaderICDInterfaceVersion"))(version);
}

function vk_icdGetInstanceProcAddr(void *instance, const char *name) {
    const function found = of_instance()(instance, name);
    if (found == NULL || strcmp(name, "vkGetDeviceProcAddr") != 0) return found;
    of_device = (finder)found;
    return (function)find_of_device;
}

function vk_icdGetPhysicalDeviceProcAddr(void *instance, const char *name) {
    const finder finds = (finder)find("vk_icdGetPhysicalDeviceProcAddr");
    return finds == NULL ? NULL : finds(instance, name);
}
