/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* message.c - validates the format of a message. */
#include "mesh/message.h"

#include <math.h>

#include "base/fail.h"
#include "spiraltorch/mesh.h"

_Static_assert(sizeof(st_message_header) == 104 && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "headers are copied as they lie");

_Static_assert(sizeof(st_message_extension) == 72 && sizeof(st_manifest_entry) == 56 && sizeof(st_run) == 16, "no padding");

/* Returns the size that the payload must have, or UINT64_MAX if no size is valid. */
static uint64_t expected_size(const st_message *message) {
    const st_message_header *header = &message->header;
    const uint64_t entries = message->extension.entries;
    if (header->numbers > UINT32_MAX || header->count > header->numbers) return UINT64_MAX;
    if (header->version == 1 || header->kind <= ST_ANSWER) return st_vector_bytes(header->numbers, header->count);
    if (header->kind == ST_MANIFEST) return entries * sizeof(st_manifest_entry);
    uint64_t size = entries * sizeof(st_run), elements = 0;
    if (size > message->size) return UINT64_MAX;
    for (size_t i = 0; i < entries; i++) {
        const st_run run = st_run_at(message->payload, i);
        elements += run.count;
        if (run.format > ST_AS_F64 || elements > ST_AGENT_PIECE || elements > header->numbers) return UINT64_MAX;
        size += message->extension.mode == ST_FETCH ? 0 : st_run_bytes(run);
    }
    return size;
}

static int has_valid_indices(const st_message *message) {
    const st_message_header *header = &message->header;
    int is_good = 1;
    for (size_t i = 0; i < header->count && header->count < header->numbers; i++) {
        uint32_t index;
        memcpy(&index, message->payload + header->count * sizeof(int64_t) + i * sizeof index, sizeof index);
        is_good &= index < header->numbers;
    }
    return is_good;
}

static int is_amount(double number) { return number >= 0 && isfinite(number); }

static int has_valid_extension(const st_message *message) {
    const st_message_header *header = &message->header;
    const st_message_extension *extension = &message->extension;
    if (extension->revision == 0 || !(header->flags & ST_KNOWS_VERSION_3) || extension->entries > ST_MOST_ARRAYS) return 0;
    if (!is_amount(extension->updates) || !is_amount(extension->progress) || !is_amount(extension->step) ||
        !is_amount(extension->last.trained) || !is_amount(extension->last.foremost))
        return 0;
    if (header->kind <= ST_ANSWER) return 1;
    if (header->count != 0 || header->kind > ST_PIECE_RESPONSE) return 0;
    if (header->kind == ST_MANIFEST) return extension->entries > 0;
    const int is_request = header->kind == ST_PIECE_REQUEST;
    return is_request == ((header->flags & ST_ASKS) != 0) && extension->mode <= (is_request ? ST_FETCH : ST_COPY) &&
           extension->piece < extension->pieces && extension->pieces <= header->numbers && header->question > 0;
}

st_status st_message_parse(const void *bytes, int64_t size, int newest, st_message *message) {
    st_message_header *header = &message->header;
    *message = (st_message){.size = 0};
    if (bytes != NULL && size > 0) memcpy(header, bytes, (uint64_t)size < sizeof *header ? (size_t)size : sizeof *header);
    if (bytes == NULL || size < (int64_t)offsetof(st_message_header, to) || memcmp(header->magic, "STgm", sizeof header->magic) != 0)
        return st_fail(ST_E_FORMAT, "%lld bytes are not a valid agent message", (long long)size);
    const unsigned long long from = header->from;
    if (header->version != 1 && header->version != newest)
        return st_fail(ST_E_FORMAT, "agent %llu uses protocol version %d, and this one %d; run the same release on both", from,
                       header->version, newest);
    const size_t start = st_header_bytes(header->version);
    if ((uint64_t)size >= start) {
        memcpy(&message->extension, (const char *)bytes + sizeof *header, start - sizeof *header);
        message->payload = (const char *)bytes + start;
        message->size = (size_t)size - start;
    }
    if (message->payload == NULL || message->size != expected_size(message))
        return st_fail(ST_E_FORMAT, "a message of agent %llu has %lld bytes: it is truncated, or longer than its header states", from,
                       (long long)size);
    const int is_good = (header->version == 1 ? header->kind <= ST_ANSWER : has_valid_extension(message)) && header->sender.number > 0 &&
                        header->neighbours <= ST_AGENT_NEIGHBOURS && header->residual >= 0 &&
                        (header->kind != ST_START || header->count == header->numbers) && has_valid_indices(message);
    return is_good ? ST_OK : st_fail(ST_E_FORMAT, "a message of agent %llu is damaged", from);
}

st_status st_agent_sender(const void *message, int64_t size, uint64_t *id, uint64_t *life) {
    st_message parsed;
    const st_status status = st_message_parse(message, size, ST_EXTENDED_VERSION, &parsed);
    if (status == ST_OK && id != NULL) *id = parsed.header.from;
    if (status == ST_OK && life != NULL) *life = parsed.header.sender.life;
    return status;
}
