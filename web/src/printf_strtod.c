/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * printf_strtod.c - the subset of printf and strtod that the library needs. JavaScript converts the floating-point numbers (numbers.js),
 * because libc's versions use 128-bit arithmetic and would make up a tenth of the selection module.
 */
#include <math.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FROM_JAVASCRIPT(name) __attribute__((import_module("wasi_snapshot_preview1"), import_name(#name)))

/*
 * Formats a nonnegative `value` into `text` like %e, %f or %g, with the precision `digits`. Returns the number of bytes written, which is
 * at most NUMBER_BYTES.
 */
FROM_JAVASCRIPT(write_number) int32_t write_number(double value, int32_t conversion, int32_t digits, char *text);
FROM_JAVASCRIPT(read_number) double read_number(const char *text, int32_t length);

enum { NUMBER_BYTES = 512 };

typedef struct page {
    char *text;
    size_t size, length; /* the buffer's capacity, and the output's full length, which may exceed it */
} page;

typedef struct field {
    int is_left, has_zeros, width, precision, is_wide;
} field;

static void put(page *page, const char *bytes, size_t count) {
    for (size_t i = 0; i < count; i++, page->length++)
        if (page->length + 1 < page->size) page->text[page->length] = bytes[i];
}

static void repeat(page *page, char byte, int count) {
    for (; count > 0; count--) put(page, &byte, 1);
}

static void put_field(page *page, const field *field, const char *sign, const char *text, size_t length) {
    const int rest = field->width - (int)(strlen(sign) + length);
    if (!field->is_left && !field->has_zeros) repeat(page, ' ', rest);
    put(page, sign, strlen(sign));
    if (!field->is_left && field->has_zeros) repeat(page, '0', rest);
    put(page, text, length);
    if (field->is_left) repeat(page, ' ', rest);
}

static void put_integer(page *page, const field *field, const char *sign, uint64_t value, unsigned base) {
    char digits[24], *at = digits + sizeof digits;
    do {
        *--at = "0123456789abcdef"[value % base];
        value /= base;
    } while (value != 0);
    put_field(page, field, sign, at, (size_t)(digits + sizeof digits - at));
}

static void put_fraction(page *page, const field *field, char conversion, double value) {
    char text[NUMBER_BYTES];
    const int32_t length = write_number(fabs(value), conversion, field->precision < 0 ? 6 : field->precision, text);
    put_field(page, field, signbit(value) ? "-" : "", text, (size_t)length);
}

/* Parses the flags, width, precision and length modifier after a '%' into `field`. Returns a pointer to the conversion character. */
static const char *read_field(const char *at, va_list *arguments, field *field) {
    for (; *at == '-' || *at == '0'; at++) *(*at == '-' ? &field->is_left : &field->has_zeros) = 1;
    int *number = &field->width;
    for (;; at++) {
        if (*at == '*')
            *number = va_arg(*arguments, int);
        else if (*at >= '0' && *at <= '9')
            *number = *number * 10 + (*at - '0');
        else if (*at == '.')
            *(number = &field->precision) = 0;
        else
            break;
    }
    field->is_wide = *at == 'j' || (at[0] == 'l' && at[1] == 'l'); /* on wasm32, only j and ll mean 64 bits */
    return at + strspn(at, "hljzt");
}

static void put_argument(page *page, const field *field, char conversion, va_list *arguments) {
    if (conversion == 's') {
        const char *text = va_arg(*arguments, const char *);
        put_field(page, field, "", text, field->precision < 0 ? strlen(text) : strnlen(text, (size_t)field->precision));
    } else if (conversion == 'd' || conversion == 'i') {
        const int64_t value = field->is_wide ? va_arg(*arguments, int64_t) : va_arg(*arguments, int32_t);
        put_integer(page, field, value < 0 ? "-" : "", value < 0 ? 0 - (uint64_t)value : (uint64_t)value, 10);
    } else if (conversion == 'u' || conversion == 'x') {
        const uint64_t value = field->is_wide ? va_arg(*arguments, uint64_t) : va_arg(*arguments, uint32_t);
        put_integer(page, field, "", value, conversion == 'x' ? 16 : 10);
    } else if (conversion == 'c') {
        const char byte = (char)va_arg(*arguments, int);
        put_field(page, field, "", &byte, 1);
    } else if (conversion == 'e' || conversion == 'f' || conversion == 'g') {
        put_fraction(page, field, conversion, va_arg(*arguments, double));
    } else {
        put(page, &conversion, 1); /* %% */
    }
}

int web_vsnprintf(char *text, size_t size, const char *format, va_list arguments) {
    page page = {text, size, 0};
    va_list left;
    va_copy(left, arguments);
    for (const char *at = format; *at != '\0'; at++) {
        const size_t plain = strcspn(at, "%");
        put(&page, at, plain);
        at += plain;
        if (*at == '\0') break;
        field field = {.precision = -1};
        at = read_field(at + 1, &left, &field);
        put_argument(&page, &field, *at, &left);
    }
    va_end(left);
    if (size > 0) text[page.length < size ? page.length : size - 1] = '\0';
    return (int)page.length;
}

int web_snprintf(char *text, size_t size, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    const int length = web_vsnprintf(text, size, format, arguments);
    va_end(arguments);
    return length;
}

/* Decimal numerals alone. */
double web_strtod(const char *text, char **end) {
    const char *at = text + strspn(text, " \t\n\v\f\r");
    const char *const start = at;
    at += *at == '-' || *at == '+';
    const char *const digits = at;
    at += strspn(at, "0123456789");
    if (*at == '.') at += 1 + strspn(at + 1, "0123456789");
    const int is_number = at > digits + (*digits == '.');
    const char *power = at;
    if (*power == 'e' || *power == 'E') {
        power += 1 + (power[1] == '-' || power[1] == '+');
        if (*power >= '0' && *power <= '9') at = power + strspn(power, "0123456789");
    }
    if (end != NULL) *end = (char *)(uintptr_t)(is_number ? at : text);
    return is_number ? read_number(start, (int32_t)(at - start)) : 0;
}

/*
 * Rounds twice, to double and then to float, which can be off by one ulp if the double is halfway between two floats. That is acceptable
 * here, because float data arrives in typed arrays, not as text.
 */
float web_strtof(const char *text, char **end) { return (float)web_strtod(text, end); }
