/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * decompress.c - loads zlib and zstd at run time. Most systems have the libraries but not their headers, so the needed declarations are
 * repeated here. Both ABIs have been stable since their first stable release, and zlib verifies its own.
 */
#include "io/decompress.h"

#include <stdint.h>
#include <string.h>

#include "base/fail.h"
#include "base/memory.h"

#ifdef ST_UNPACK
#include <dlfcn.h>

/* z_stream of zlib.h. */
typedef struct zlib_stream {
    const void *next_in;
    unsigned avail_in;
    unsigned long total_in;
    void *next_out;
    unsigned avail_out;
    unsigned long total_out;
    const char *message;
    void *state;
    void *(*allocate)(void *user, unsigned count, unsigned size);
    void (*release)(void *user, void *pointer);
    void *user;
    int data_type;
    unsigned long check, reserved;
} zlib_stream;

enum { ZLIB_OK = 0, ZLIB_END = 1, ZLIB_NO_MEMORY = -4, ZLIB_NO_PROGRESS = -5 };
/* Values of zlib's windowBits. 15 selects a 32 KiB window. Adding 16 expects a gzip header, and a negative value expects no header. */
enum { ZLIB_GZIP = 15 + 16, ZLIB_RAW = -15 };

/* ZSTD_d_windowLogMax of zstd.h, and two error codes of zstd_errors.h. */
enum { ZSTD_WINDOW_LOG_MAX = 100, ZSTD_WINDOW_TOO_LARGE = 16, ZSTD_NO_MEMORY = 64 };
/* The logarithm of the largest window that zstd can write, as with --long=31. By default, it reads only up to 128 MiB. */
enum { MAX_WINDOW_LOG = sizeof(size_t) > 4 ? 31 : 30 };

/* ZSTD_inBuffer and ZSTD_outBuffer of zstd.h. */
typedef struct zstd_in {
    const void *bytes;
    size_t size, at;
} zstd_in;
typedef struct zstd_out {
    void *bytes;
    size_t size, at;
} zstd_out;

struct st_decompressor {
    st_host host;
    int kind, is_open;
    char name[ST_MESSAGE_BYTES / 2];
    void *library;

    zlib_stream stream;
    int (*inflate_open)(zlib_stream *stream, int window, const char *version, int size);
    int (*inflate)(zlib_stream *stream, int flush);
    int (*inflate_reset)(zlib_stream *stream);
    int (*inflate_close)(zlib_stream *stream);
    unsigned long (*crc32)(unsigned long check, const void *bytes, unsigned count);
    unsigned long check;

    void *frames;
    void *(*zstd_open)(void);
    size_t (*zstd_run)(void *frames, zstd_out *out, zstd_in *in);
    size_t (*zstd_reset)(void *frames, int what);
    size_t (*zstd_close)(void *frames);
    size_t (*zstd_set)(void *frames, int parameter, int value);
    int (*zstd_error_code)(size_t code); /* 0 if the code is no error */
    const char *(*zstd_error)(size_t code);
};

/* The host's allocator needs a block's size to free it, but zlib does not pass it. So a header of SIZE_ROOM bytes stores the size. */
enum { SIZE_ROOM = 16 };

static void *allocate_for_zlib(void *user, unsigned count, unsigned size) {
    size_t bytes = 0;
    if (__builtin_mul_overflow((size_t)count, (size_t)size, &bytes) || bytes > SIZE_MAX - SIZE_ROOM) return NULL;
    bytes += SIZE_ROOM;
    char *memory = st_allocate(user, bytes);
    if (memory == NULL) return NULL;
    memcpy(memory, &bytes, sizeof bytes);
    return memory + SIZE_ROOM;
}

static void release_for_zlib(void *user, void *pointer) {
    if (pointer == NULL) return;
    char *memory = (char *)pointer - SIZE_ROOM;
    size_t bytes;
    memcpy(&bytes, memory, sizeof bytes);
    st_release(user, memory, bytes);
}

/*
 * A symbol to resolve, and the address of the function pointer that receives it. The pointer is set with memcpy, because ISO C cannot
 * convert an object pointer to a function pointer. POSIX guarantees that both have the same representation.
 */
typedef struct wanted_function {
    const char *name;
    void *function;
} wanted_function;

static int open_library(st_decompressor *unpacker, const char *const *names, const wanted_function *wanted, size_t count) {
    for (; *names != NULL && unpacker->library == NULL; names++) unpacker->library = dlopen(*names, RTLD_NOW | RTLD_LOCAL);
    if (unpacker->library == NULL) return 0;
    for (size_t i = 0; i < count; i++) {
        void *const symbol = dlsym(unpacker->library, wanted[i].name);
        if (symbol == NULL) return 0;
        memcpy(wanted[i].function, &symbol, sizeof symbol);
    }
    return 1;
}

static st_status open_zlib(st_decompressor *unpacker) {
    static const char *const names[] = {"libz.so.1", "libz.1.dylib", NULL};
    const wanted_function wanted[] = {{"inflateInit2_", &unpacker->inflate_open},
                                      {"inflate", &unpacker->inflate},
                                      {"inflateReset", &unpacker->inflate_reset},
                                      {"inflateEnd", &unpacker->inflate_close},
                                      {"crc32", &unpacker->crc32}};
    if (!open_library(unpacker, names, wanted, sizeof wanted / sizeof wanted[0]))
        return st_fail(ST_E_UNSUPPORTED, "%s: is compressed, and zlib is not installed (Debian: zlib1g); or unpack it first",
                       unpacker->name);
    unpacker->stream = (zlib_stream){.allocate = allocate_for_zlib, .release = release_for_zlib, .user = &unpacker->host};
    const int window = unpacker->kind == ST_PACKED_GZIP ? ZLIB_GZIP : ZLIB_RAW;
    const int answer = unpacker->inflate_open(&unpacker->stream, window, "1", (int)sizeof unpacker->stream);
    if (answer == ZLIB_NO_MEMORY) return st_fail(ST_E_MEMORY, "no memory to unpack %s", unpacker->name);
    if (answer != ZLIB_OK)
        return st_fail(ST_E_UNSUPPORTED, "%s: is compressed, and this version of zlib is not supported; unpack it first", unpacker->name);
    unpacker->is_open = 1;
    return ST_OK;
}

static st_status open_zstd(st_decompressor *unpacker) {
    static const char *const names[] = {"libzstd.so.1", "libzstd.1.dylib", "/opt/homebrew/lib/libzstd.1.dylib", NULL};
    const wanted_function wanted[] = {{"ZSTD_createDCtx", &unpacker->zstd_open},         {"ZSTD_decompressStream", &unpacker->zstd_run},
                                      {"ZSTD_DCtx_reset", &unpacker->zstd_reset},        {"ZSTD_freeDCtx", &unpacker->zstd_close},
                                      {"ZSTD_getErrorCode", &unpacker->zstd_error_code}, {"ZSTD_getErrorName", &unpacker->zstd_error},
                                      {"ZSTD_DCtx_setParameter", &unpacker->zstd_set}};
    if (!open_library(unpacker, names, wanted, sizeof wanted / sizeof wanted[0]))
        return st_fail(ST_E_UNSUPPORTED, "%s: is compressed, and zstd is not installed (Debian: libzstd1); or unpack it first",
                       unpacker->name);
    /* This uses zstd's own allocator, because custom allocators are available only in its unstable API. */
    unpacker->frames = unpacker->zstd_open();
    if (unpacker->frames == NULL) return st_fail(ST_E_MEMORY, "no memory to unpack %s", unpacker->name);
    (void)unpacker->zstd_set(unpacker->frames, ZSTD_WINDOW_LOG_MAX, MAX_WINDOW_LOG);
    unpacker->is_open = 1;
    return ST_OK;
}

st_status st_decompressor_open(const st_host *host, int kind, const char *name, st_decompressor **out) {
    *out = NULL;
    st_decompressor *unpacker = st_allocate_zeroed(host, sizeof *unpacker);
    if (unpacker == NULL) return st_fail(ST_E_MEMORY, "no memory to unpack %s", name);
    unpacker->host = *host;
    unpacker->kind = kind;
    for (size_t i = 0; i + 1 < sizeof unpacker->name && name[i] != '\0'; i++) unpacker->name[i] = name[i];
    const st_status status = kind == ST_PACKED_ZSTD ? open_zstd(unpacker) : open_zlib(unpacker);
    if (status != ST_OK) {
        st_decompressor_close(unpacker);
        return status;
    }
    *out = unpacker;
    return ST_OK;
}

static st_status fail_damaged(const st_decompressor *unpacker, const char *reason) {
    return st_fail(ST_E_FORMAT, "%s: its compressed data is damaged (%s)", unpacker->name, reason);
}

static st_status run_zlib(st_decompressor *unpacker, const void *in, size_t *used, void *out, size_t *made, int *is_end) {
    const size_t most = (size_t)1 << 30;
    zlib_stream *stream = &unpacker->stream;
    const unsigned wanted_in = (unsigned)(*used < most ? *used : most), wanted_out = (unsigned)(*made < most ? *made : most);
    stream->next_in = in;
    stream->avail_in = wanted_in;
    stream->next_out = out;
    stream->avail_out = wanted_out;
    const int answer = unpacker->inflate(stream, 0);
    *used = wanted_in - stream->avail_in;
    *made = wanted_out - stream->avail_out;
    *is_end = answer == ZLIB_END;
    if (unpacker->kind == ST_PACKED_DEFLATE && *made > 0) unpacker->check = unpacker->crc32(unpacker->check, out, (unsigned)*made);
    if (answer == ZLIB_OK || answer == ZLIB_END || answer == ZLIB_NO_PROGRESS) return ST_OK;
    if (answer == ZLIB_NO_MEMORY) return st_fail(ST_E_MEMORY, "no memory to unpack %s", unpacker->name);
    return fail_damaged(unpacker, stream->message != NULL ? stream->message : "it needs a dictionary");
}

static st_status run_zstd(st_decompressor *unpacker, const void *in, size_t *used, void *out, size_t *made, int *is_end) {
    zstd_in from = {in, *used, 0};
    zstd_out to = {out, *made, 0};
    const size_t answer = unpacker->zstd_run(unpacker->frames, &to, &from);
    const int error = unpacker->zstd_error_code(answer);
    if (error == ZSTD_NO_MEMORY) return st_fail(ST_E_MEMORY, "no memory for the zstd window of %s; unpack it first", unpacker->name);
    if (error == ZSTD_WINDOW_TOO_LARGE)
        return st_fail(ST_E_FORMAT, "%s: its zstd window is over the limit of %d GiB; compress it with --long=%d or less", unpacker->name,
                       1 << (MAX_WINDOW_LOG - 30), MAX_WINDOW_LOG);
    if (error != 0) return fail_damaged(unpacker, unpacker->zstd_error(answer));
    *used = from.at;
    *made = to.at;
    *is_end = answer == 0;
    return ST_OK;
}

st_status st_decompressor_run(st_decompressor *unpacker, const void *in, size_t *used, void *out, size_t *made, int *is_end) {
    return (unpacker->kind == ST_PACKED_ZSTD ? run_zstd : run_zlib)(unpacker, in, used, out, made, is_end);
}

uint32_t st_decompressor_check(const st_decompressor *unpacker) { return (uint32_t)unpacker->check; }

void st_decompressor_restart(st_decompressor *unpacker) {
    unpacker->check = 0;
    if (unpacker->kind == ST_PACKED_ZSTD)
        (void)unpacker->zstd_reset(unpacker->frames, 1); /* ZSTD_reset_session_only */
    else
        (void)unpacker->inflate_reset(&unpacker->stream);
}

void st_decompressor_close(st_decompressor *unpacker) {
    if (unpacker == NULL) return;
    if (unpacker->is_open && unpacker->kind == ST_PACKED_ZSTD) (void)unpacker->zstd_close(unpacker->frames);
    if (unpacker->is_open && unpacker->kind != ST_PACKED_ZSTD) (void)unpacker->inflate_close(&unpacker->stream);
    if (unpacker->library != NULL) dlclose(unpacker->library);
    const st_host host = unpacker->host;
    st_release(&host, unpacker, sizeof *unpacker);
}

#else

st_status st_decompressor_open(const st_host *host, int kind, const char *name, st_decompressor **unpacker) {
    (void)host;
    (void)kind;
    *unpacker = NULL;
    return st_fail(ST_E_UNSUPPORTED, "%s: is compressed, which this build does not read; unpack it first", name);
}

st_status st_decompressor_run(st_decompressor *unpacker, const void *in, size_t *used, void *out, size_t *made, int *is_end) {
    (void)unpacker;
    (void)in;
    (void)out;
    *used = *made = 0;
    *is_end = 1;
    return ST_OK;
}

uint32_t st_decompressor_check(const st_decompressor *unpacker) {
    (void)unpacker;
    return 0;
}

void st_decompressor_restart(st_decompressor *unpacker) { (void)unpacker; }
void st_decompressor_close(st_decompressor *unpacker) { (void)unpacker; }

#endif
