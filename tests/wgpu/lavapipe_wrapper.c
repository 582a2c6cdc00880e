/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* lavapipe_wrapper.c - the driver's entry points. The few Vulkan definitions that it needs are declared here, so it needs no headers. */
#include "lavapipe_wrapper.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

typedef struct shader_info { /* VkShaderModuleCreateInfo */
    uint32_t type;
    const void *next;
    uint32_t flags;
    size_t bytes;
    const uint32_t *code;
} shader_info;

typedef void (*procedure)(void);
typedef procedure (*lookup)(void *object, const char *name);
typedef int32_t (*shader_constructor)(void *device, const shader_info *info, const void *allocator, void *shader);

static lookup real_device_lookup;

static procedure lavapipe(const char *name) {
    void *const library = dlopen("libvulkan_lvp.so", RTLD_NOW | RTLD_NODELETE), *const symbol = library ? dlsym(library, name) : NULL;
    procedure found;
    if (symbol == NULL) abort();
    memcpy(&found, &symbol, sizeof found);
    return found;
}

static int32_t create_shader(void *device, const shader_info *info, const void *allocator, void *shader) {
    size_t count = info->bytes / sizeof *info->code;
    uint32_t *words = st_filter_shader(info->code, &count);
    shader_info changed = *info;
    if (words != NULL) changed.code = words;
    changed.bytes = count * sizeof *words;
    const int32_t result = ((shader_constructor)real_device_lookup(device, "vkCreateShaderModule"))(device, &changed, allocator, shader);
    free(words);
    return result;
}

static procedure device_lookup(void *device, const char *name) {
    return strcmp(name, "vkCreateShaderModule") == 0 ? (procedure)create_shader : real_device_lookup(device, name);
}

#pragma GCC visibility push(default)
procedure vk_icdGetInstanceProcAddr(void *instance, const char *name);
int32_t vk_icdNegotiateLoaderICDInterfaceVersion(uint32_t *version);
#pragma GCC visibility pop

procedure vk_icdGetInstanceProcAddr(void *instance, const char *name) {
    const procedure found = ((lookup)lavapipe("vk_icdGetInstanceProcAddr"))(instance, name);
    if (found == NULL || strcmp(name, "vkGetDeviceProcAddr") != 0) return found;
    real_device_lookup = (lookup)found;
    return (procedure)device_lookup;
}

int32_t vk_icdNegotiateLoaderICDInterfaceVersion(uint32_t *version) {
    return ((int32_t (*)(uint32_t *))lavapipe("vk_icdNegotiateLoaderICDInterfaceVersion"))(version);
}
