/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * mesh_agent.c - a gossip agent (mesh.h) over ZeroMQ. The processes converge to the mean of their numbers. Python agents from
 * spiraltorch.mesh can take part too, if they have key=False.
 *
 *     mesh_agent 1 10 tcp://127.0.0.1:7001 &
 *     mesh_agent 2 20 tcp://127.0.0.1:7002 &
 *     mesh_agent 3 60 - tcp://127.0.0.1:7001 tcp://127.0.0.1:7002     ID NUMBER LISTEN [NEIGHBOR...]; "-": do not listen
 *
 * An agent waits for the neighbors that it names, or else for its first caller. Any other caller may find that the rest have finished.
 *
 * This example has no authentication, so it is limited to the local machine, where every account can join. It also has no timeout for a
 * dead neighbor. spiraltorch/mesh/_carrier.py and _links.py implement both, and describe the frame format.
 */
#include <spiraltorch/spiraltorch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zmq.h>

enum { MOST = 16, FRAME = 512, PAUSE_MS = 200 };

/* The connection to a neighbour: a DEALER, or the ROUTER and its name for the caller. */
typedef struct route {
    uint64_t id;
    void *socket;
    char caller[256];
    size_t caller_size;
} route;

typedef struct carrier {
    st_agent *agent;
    uint64_t id;
    zmq_pollitem_t sockets[MOST];
    int has_answered[MOST], socket_count, listens; /* socket 0 is the ROUTER */
    route routes[MOST];
    int route_count;
} carrier;

static void send_frame(const route *to, const void *frame, size_t size) {
    if (to->caller_size > 0) zmq_send(to->socket, to->caller, to->caller_size, ZMQ_SNDMORE | ZMQ_DONTWAIT);
    zmq_send(to->socket, frame, size, ZMQ_DONTWAIT);
}

static route *route_to(carrier *c, uint64_t id) {
    for (int i = 0; i < c->route_count; i++)
        if (c->routes[i].id == id) return &c->routes[i];
    return c->route_count < MOST ? &c->routes[c->route_count++] : NULL;
}

static st_status take_frame(carrier *c, int socket) {
    unsigned char frame[FRAME];
    route from = {.socket = c->sockets[socket].socket};
    if (c->listens && socket == 0)
        from.caller_size = (size_t)zmq_recv(from.socket, from.caller, sizeof from.caller, 0) % sizeof from.caller;
    const int whole = zmq_recv(from.socket, frame, sizeof frame, 0), size = whole < FRAME ? whole : FRAME;
    st_status status = ST_OK;
    if (size <= 0) {
        unsigned char answer[10] = {'i', 'd'};
        for (int i = 0; i < 8; i++) answer[2 + i] = (unsigned char)(c->id >> 8 * i);
        send_frame(&from, answer, sizeof answer);
        return ST_OK;
    }
    if (size >= 10 && memcmp(frame, "id", 2) == 0) {
        for (int i = 0; i < 8; i++) from.id |= (uint64_t)frame[2 + i] << 8 * i;
        c->has_answered[socket] = 1;
        status = st_agent_connect(c->agent, from.id);
    } else {
        status = st_agent_sender(frame, size, &from.id, NULL);
        if (status == ST_OK) status = st_agent_read(c->agent, frame, size);
    }
    route *known = status == ST_OK ? route_to(c, from.id) : NULL;
    if (known != NULL) *known = from;
    return status;
}

/* Says what is new, and after a pause what had no answer. *is_done: all are settled, and the neighbours know it. */
static st_status speak(carrier *c, int repeats, int *is_done) {
    st_agent_info info = {.struct_size = sizeof info};
    st_status status = st_agent_get_info(c->agent, &info);
    *is_done = info.is_settled;
    for (int i = c->listens; i < c->socket_count && repeats; i++)
        if (!c->has_answered[i]) send_frame(&(route){.socket = c->sockets[i].socket}, "", 0);
    for (int32_t i = 0; i < info.neighbours && status == ST_OK; i++) {
        st_neighbour_info other = {.struct_size = sizeof other};
        char message[FRAME];
        int64_t size = 0;
        status = st_agent_get_neighbour(c->agent, i, &other);
        if (status == ST_OK && (repeats || !other.awaits)) status = st_agent_write(c->agent, other.id, message, sizeof message, &size);
        const route *to = route_to(c, other.id);
        if (size > 0 && to != NULL) send_frame(to, message, (size_t)size);
        *is_done &= other.is_settled || repeats;
    }
    return status;
}

static st_status come_to_rest(carrier *c) {
    st_status status = ST_OK;
    for (int is_done = 0, has_said = 0; !is_done && status == ST_OK;) {
        const int came = zmq_poll(c->sockets, c->socket_count, PAUSE_MS);
        int all_are_here = c->route_count > 0;
        for (int i = 0; i < c->socket_count && came > 0; i++)
            if (c->sockets[i].revents & ZMQ_POLLIN && take_frame(c, i) != ST_OK) fprintf(stderr, "mesh_agent: %s\n", st_last_message());
        for (int i = c->listens; i < c->socket_count; i++) all_are_here &= c->has_answered[i];
        if (all_are_here && !has_said++) status = st_agent_settle(c->agent, 1e-8);
        if (status == ST_OK) status = speak(c, came <= 0, &is_done);
    }
    return status;
}

static st_status open_socket(carrier *c, void *context, const char *address, int listens) {
    const int linger = PAUSE_MS;
    if (strncmp(address, "tcp://127.0.0.1:", 16) != 0) return st_apply_message(ST_E_ARGUMENT, "addresses begin with tcp://127.0.0.1:");
    void *socket = zmq_socket(context, listens ? ZMQ_ROUTER : ZMQ_DEALER);
    if (socket != NULL) c->sockets[c->socket_count++] = (zmq_pollitem_t){.socket = socket, .events = ZMQ_POLLIN};
    if (socket == NULL || zmq_setsockopt(socket, ZMQ_LINGER, &linger, sizeof linger) != 0 ||
        (listens ? zmq_bind : zmq_connect)(socket, address) != 0)
        return st_apply_message(ST_E_IO, zmq_strerror(zmq_errno()));
    if (!listens) zmq_send(socket, "", 0, ZMQ_DONTWAIT);
    return ST_OK;
}

int main(int argc, char **argv) {
    if (argc < 4 || argc > 3 + MOST || (argc == 4 && strcmp(argv[3], "-") == 0))
        return fputs("usage: mesh_agent ID NUMBER LISTEN|- [NEIGHBOR...]\n", stderr), 2;
    carrier c = {.id = strtoull(argv[1], NULL, 10), .listens = strcmp(argv[3], "-") != 0};
    double number = strtod(argv[2], NULL);
    void *context = zmq_ctx_new();
    st_tensor *value = NULL;
    st_agent_options options;
    st_agent_options_init(&options, c.id);
    st_status status = st_tensor_view_shaped(NULL, ST_F64, 1, (int64_t[]){1}, &number, &value);
    if (status == ST_OK) status = st_agent_create(NULL, value, &options, &c.agent);
    for (int i = c.listens ? 3 : 4; i < argc && status == ST_OK; i++) status = open_socket(&c, context, argv[i], i == 3);
    if (status == ST_OK) status = come_to_rest(&c);
    if (status == ST_OK) status = st_agent_value(c.agent, value, NULL);
    if (status == ST_OK)
        printf("%.6f\n", number);
    else
        fprintf(stderr, "mesh_agent: %s\n", st_last_message());
    for (int i = 0; i < c.socket_count; i++) zmq_close(c.sockets[i].socket);
    zmq_ctx_term(context);
    st_agent_destroy(c.agent);
    st_tensor_destroy(value);
    return status == ST_OK ? 0 : 1;
}
