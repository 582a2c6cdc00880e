/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* redis_address.c - parses Redis URLs. */
#include "online/redis_address.h"

#include <string.h>

#include "base/fail.h"

static int digit_of(char digit) {
    if (digit >= '0' && digit <= '9') return digit - '0';
    if (digit >= 'a' && digit <= 'f') return digit - 'a' + 10;
    return digit >= 'A' && digit <= 'F' ? digit - 'A' + 10 : -1;
}

/*
 * Copies a part of the URL and decodes percent escapes, such as %40 for '@'. Returns 0 if the part does not fit, or has an invalid escape
 * or a control character.
 */
static int copy_part(const char *from, const char *end, char *to, size_t size) {
    size_t used = 0;
    for (; from < end; from++) {
        int byte = (unsigned char)*from;
        if (byte == '%') {
            if (end - from < 3 || digit_of(from[1]) < 0 || digit_of(from[2]) < 0) return 0;
            byte = 16 * digit_of(from[1]) + digit_of(from[2]);
            from += 2;
        }
        if (byte < ' ' || used + 1 == size) return 0;
        to[used++] = (char)byte;
    }
    to[used] = '\0';
    return 1;
}

/* Parses a decimal number without a sign. Returns -1 if the text is empty, has any other character, or is greater than `most`. */
static int32_t number_of(const char *from, const char *end, int32_t most) {
    int32_t number = 0;
    if (from == end) return -1;
    for (; from < end; from++) {
        if (*from < '0' || *from > '9') return -1;
        number = 10 * number + (*from - '0');
        if (number > most) return -1;
    }
    return number;
}

static const char *last_of(const char *from, const char *end, char sought) {
    while (end > from && end[-1] != sought) end--;
    return end > from ? end - 1 : NULL;
}

/* Parses "host" or "host:port". An IPv6 address is in brackets, as in "[::1]:6379". Returns 0 if the text is malformed. */
static int read_host_and_port(const char *from, const char *end, st_redis_address *address) {
    const char *host_end = from, *port;
    if (from < end && *from == '[') {
        from++;
        host_end = last_of(from, end, ']');
        if (host_end == NULL) return 0;
        port = host_end + 1;
    } else {
        while (host_end < end && *host_end != ':') host_end++;
        port = host_end;
    }
    if (host_end == from || !copy_part(from, host_end, address->host, sizeof address->host)) return 0;
    memcpy(address->port, "6379", 5);
    if (port == end) return 1;
    if (*port != ':' || number_of(port + 1, end, 65535) < 1 || end - port > 6) return 0;
    return copy_part(port + 1, end, address->port, sizeof address->port);
}

static int read_parts(const char *from, st_redis_address *address) {
    const char *end = from + strcspn(from, "/"), *at = last_of(from, end, '@');
    if (at != NULL) {
        const char *colon = memchr(from, ':', (size_t)(at - from));
        if (colon == NULL || !copy_part(from, colon, address->user, sizeof address->user)) return 0;
        if (!copy_part(colon + 1, at, address->password, sizeof address->password)) return 0;
        from = at + 1;
    }
    if (!read_host_and_port(from, end, address)) return 0;
    if (end[0] == '\0' || end[1] == '\0') return 1;
    address->database = number_of(end + 1, end + strlen(end), 1000000);
    return address->database >= 0;
}

st_status st_redis_address_read(const char *name, const char *url, st_redis_address *address) {
    static const char scheme[] = "redis://";
    memset(address, 0, sizeof *address);
    if (strncmp(url, "rediss:", 7) == 0) return st_fail(ST_E_ARGUMENT, "%s asks for rediss:, and TLS is not supported", name);
    if (strncmp(url, scheme, sizeof scheme - 1) == 0 && read_parts(url + sizeof scheme - 1, address)) return ST_OK;
    return st_fail(ST_E_ARGUMENT, "%s is not of the form redis://[[user]:password@]host[:port][/db]", name);
}
