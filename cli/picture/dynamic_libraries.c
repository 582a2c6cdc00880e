/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * dynamic_libraries.c - wrappers that load libpng and FreeType on first use, so that the CLI runs without them installed. Without FreeType,
 * plots have no labels.
 */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include <ft2build.h>
#include FT_FREETYPE_H
#include <png.h>

#ifdef __APPLE__
static const char png_library[] = "libpng16.16.dylib", freetype_library[] = "libfreetype.6.dylib";
#else
static const char png_library[] = "libpng16.so.16", freetype_library[] = "libfreetype.so.6";
#endif

/*
 * Loads a library, which is never unloaded, and looks up a function in it. Stores the result, or NULL if either is missing, in the function
 * pointer that `address` points to. This takes memcpy, because ISO C cannot convert dlsym's void * to a function pointer.
 */
static void find(const char *library, const char *function, void *address) {
    void *opened = dlopen(library, RTLD_NOW | RTLD_LOCAL), *found = opened != NULL ? dlsym(opened, function) : NULL;
    memcpy(address, &found, sizeof found);
}

int png_image_write_to_memory(png_imagep image, void *memory, png_alloc_size_t *PNG_RESTRICT memory_bytes, int convert_to_8_bit,
                              const void *buffer, png_int_32 row_stride, const void *colormap) {
    int (*call)(png_imagep, void *, png_alloc_size_t *, int, const void *, png_int_32, const void *);
    find(png_library, "png_image_write_to_memory", &call);
    if (call != NULL) return call(image, memory, memory_bytes, convert_to_8_bit, buffer, row_stride, colormap);
    snprintf(image->message, sizeof image->message, "PNG output needs %s, which is not installed", png_library);
    return 0;
}

FT_Error FT_Init_FreeType(FT_Library *library) {
    FT_Error (*call)(FT_Library *);
    find(freetype_library, "FT_Init_FreeType", &call);
    return call != NULL ? call(library) : FT_Err_Cannot_Open_Resource;
}

/* The wrappers below are called only after FT_Init_FreeType has succeeded, so they assume that their lookups succeed. */

FT_Error FT_Done_FreeType(FT_Library library) {
    FT_Error (*call)(FT_Library);
    find(freetype_library, "FT_Done_FreeType", &call);
    return call(library);
}

FT_Error FT_New_Face(FT_Library library, const char *path, FT_Long index, FT_Face *face) {
    FT_Error (*call)(FT_Library, const char *, FT_Long, FT_Face *);
    find(freetype_library, "FT_New_Face", &call);
    return call(library, path, index, face);
}

FT_Error FT_Done_Face(FT_Face face) {
    FT_Error (*call)(FT_Face);
    find(freetype_library, "FT_Done_Face", &call);
    return call(face);
}

FT_Error FT_Set_Char_Size(FT_Face face, FT_F26Dot6 width, FT_F26Dot6 height, FT_UInt horizontal, FT_UInt vertical) {
    FT_Error (*call)(FT_Face, FT_F26Dot6, FT_F26Dot6, FT_UInt, FT_UInt);
    find(freetype_library, "FT_Set_Char_Size", &call);
    return call(face, width, height, horizontal, vertical);
}

void FT_Set_Transform(FT_Face face, FT_Matrix *matrix, FT_Vector *shift) {
    void (*call)(FT_Face, FT_Matrix *, FT_Vector *);
    find(freetype_library, "FT_Set_Transform", &call);
    call(face, matrix, shift);
}

FT_Error FT_Load_Char(FT_Face face, FT_ULong character, FT_Int32 flags) {
    FT_Error (*call)(FT_Face, FT_ULong, FT_Int32);
    find(freetype_library, "FT_Load_Char", &call);
    return call(face, character, flags);
}
