/* An adapter for canonical's raft (libraft 0.15), driven step by step.
 *
 * The protocol is described in spec/formats/adapter_protocol.md. */
#include "messages.h"
#include "observe.h"
#include "options.h"
#include "server.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NOT_SUPPORTED = 10, MALFORMED_REQUEST = 12, CRASH = 13 };

struct cluster {
    struct cluster_options options;
    struct server *servers;
    size_t n_servers;
};

static json_t *error_reply(json_int_t msg_id, int code, const char *text)
{
    return json_pack("{s:s, s:I, s:i, s:s}", "type", "error", "in_reply_to", msg_id, "code", code,
                     "text", text);
}

/* --- init ----------------------------------------------------------------------------------- */

static void create_servers(struct cluster *cluster, json_t *nodes, json_t *voters)
{
    size_t n = json_array_size(nodes);
    cluster->n_servers = n;
    cluster->servers = calloc(n, sizeof *cluster->servers);
    cluster->options.initial = no_members();
    for (size_t i = 0; i < n; i++) {
        raft_id id = (raft_id)json_integer_value(json_array_get(nodes, i));
        bool votes = voters == nullptr || i < json_array_size(voters); /* they are the first */
        set_role(&cluster->options.initial, id, votes ? RAFT_VOTER : RAFT_SPARE);
        cluster->servers[i].id = id;
        cluster->servers[i].options = &cluster->options;
        cluster->servers[i].sent = json_array();
        cluster->servers[i].applied = json_array();
    }
}

static json_t *init(struct cluster *cluster, json_t *request, json_int_t msg_id)
{
    int version = 0;
    json_t *nodes = json_object_get(request, "nodes");
    json_unpack(request, "{s:i}", "protocol_version", &version);
    if (version != 1) {
        return error_reply(msg_id, NOT_SUPPORTED, "only version 1 of the protocol is known");
    }
    const char *complaint = read_options(&cluster->options, json_object_get(request, "options"));
    if (complaint != nullptr) {
        return error_reply(msg_id, NOT_SUPPORTED, complaint);
    }
    if (json_array_size(nodes) == 0 || cluster->n_servers > 0) {
        return error_reply(msg_id, MALFORMED_REQUEST, "init must name servers, and come only once");
    }
    if (json_array_size(nodes) > MAX_SERVERS) {
        return error_reply(msg_id, NOT_SUPPORTED, "there are too many servers");
    }
    create_servers(cluster, nodes, json_object_get(request, "voters"));
    json_t *states = json_array();
    for (size_t i = 0; i < cluster->n_servers; i++) {
        struct server *server = &cluster->servers[i];
        int error = server_reset(server);
        if (error != 0) {
            json_decref(states);
            return error_reply(msg_id, CRASH, raft_strerror(error));
        }
        json_array_append_new(states, json_pack("{s:I, s:o, s:o}", "node", (json_int_t)server->id,
                                                "state", observe(server), "fingerprint",
                                                fingerprint(server)));
    }
    json_t *reply =
        json_pack("{s:s, s:I, s:s, s:[], s:[], s:o}", "type", "init_ok", "in_reply_to", msg_id,
                  "name", "canonical raft 0.15", "unobservable", "unsupported", "states", states);
    declare(&cluster->options, reply);
    return reply;
}

/* --- events --------------------------------------------------------------------------------- */

/* The result of an event: success, or an error of the protocol. */
struct result {
    int code; /* 0 for success */
    const char *text;
};

static const struct result done = {0, nullptr};

static struct result crash_unless_zero(int error)
{
    return error == 0 ? done : (struct result){CRASH, raft_strerror(error)};
}

static struct result reset(struct server *server, json_t *request)
{
    (void)request;
    return crash_unless_zero(server_reset(server));
}

static struct result restart(struct server *server, json_t *request)
{
    (void)request;
    return crash_unless_zero(server_restart(server));
}

static struct result crash(struct server *server, json_t *request)
{
    (void)request;
    server_crash(server);
    return done;
}

static struct result election_timeout(struct server *server, json_t *request)
{
    (void)request;
    server_election_timeout(server);
    return done;
}

static struct result heartbeat_timeout(struct server *server, json_t *request)
{
    (void)request;
    server_heartbeat_timeout(server);
    return done;
}

/* The library has no such timer: a follower stays in contact until its election timeout. */
static struct result contact_lost(struct server *server, json_t *request)
{
    (void)server, (void)request;
    return done;
}

static struct result quorum_check(struct server *server, json_t *request)
{
    (void)request;
    server_quorum_check(server);
    return done;
}

static struct result transfer(struct server *server, json_t *request)
{
    json_int_t target;
    if (json_unpack(request, "{s:I}", "target", &target) != 0) {
        return (struct result){MALFORMED_REQUEST, "transfer must have a target"};
    }
    server_transfer(server, (raft_id)target);
    return done;
}

static struct result transfer_timeout(struct server *server, json_t *request)
{
    (void)request;
    server_transfer_timeout(server);
    return done;
}

static struct result persist(struct server *server, json_t *request)
{
    (void)request;
    server_persist(server);
    return done;
}

static struct result change(struct server *server, json_t *request)
{
    server_change(server, json_object_get(request, "members"));
    return done;
}

static struct result propose(struct server *server, json_t *request)
{
    const char *command;
    if (json_unpack(request, "{s:s}", "command", &command) != 0) {
        return (struct result){MALFORMED_REQUEST, "propose must have a command"};
    }
    return crash_unless_zero(server_propose(server, command));
}

static struct result deliver(struct server *server, json_t *request)
{
    json_int_t from;
    const char *payload;
    struct raft_message message;
    if (json_unpack(request, "{s:I, s:s}", "from", &from, "payload", &payload) != 0 ||
        !decode_message(payload, &message)) {
        return (struct result){MALFORMED_REQUEST, "not a message that this adapter has sent"};
    }
    /* Debian's build lacks this assertion. The leader would overwrite its own state, and crash only
     * at its next reset. */
    if (message.type == RAFT_IO_APPEND_ENTRIES && server->raft.state == RAFT_LEADER &&
        message.append_entries.term == server->raft.current_term) {
        if (message.append_entries.n_entries > 0) {
            raft_free(message.append_entries.entries[0].batch);
            raft_free(message.append_entries.entries);
        }
        return (struct result){CRASH, "a leader received AppendEntries of its own term"};
    }
    char address[ADDRESS_SIZE];
    message.server_id = (raft_id)from;
    message.server_address = address_of(message.server_id, address);
    server_deliver(server, &message);
    return done;
}

static const struct event {
    const char *type;
    struct result (*happen)(struct server *server, json_t *request);
    bool while_up; /* whether it is possible while the server is up, and while it is down */
    bool while_down;
} events[] = {
    {"deliver", deliver, true, false},
    {"reset", reset, true, true},
    {"election_timeout", election_timeout, true, false},
    {"heartbeat_timeout", heartbeat_timeout, true, false},
    {"propose", propose, true, false},
    {"contact_lost", contact_lost, true, false},
    {"quorum_check", quorum_check, true, false},
    {"transfer", transfer, true, false},
    {"transfer_timeout", transfer_timeout, true, false},
    {"persist", persist, true, false},
    {"change", change, true, false},
    {"crash", crash, true, false},
    {"restart", restart, false, true},
};

static const struct event *find_event(const char *type)
{
    for (size_t i = 0; i < sizeof events / sizeof *events; i++) {
        if (strcmp(events[i].type, type) == 0) {
            return &events[i];
        }
    }
    return nullptr;
}

static struct server *find_server(struct cluster *cluster, json_t *request)
{
    raft_id id = (raft_id)json_integer_value(json_object_get(request, "node"));
    for (size_t i = 0; i < cluster->n_servers; i++) {
        if (cluster->servers[i].id == id) {
            return &cluster->servers[i];
        }
    }
    return nullptr;
}

static json_t *event_reply(struct server *server, const char *type, json_int_t msg_id)
{
    char type_ok[32];
    snprintf(type_ok, sizeof type_ok, "%s_ok", type);
    if (!server->is_up) {
        return json_pack("{s:s, s:I}", "type", type_ok, "in_reply_to", msg_id);
    }
    if (server->raft.state == RAFT_UNAVAILABLE) {
        return error_reply(msg_id, CRASH, "the server shut itself down (RAFT_UNAVAILABLE)");
    }
    json_t *reply = json_pack("{s:s, s:I, s:O, s:o, s:o}", "type", type_ok, "in_reply_to", msg_id,
                              "messages", server->sent, "state", observe(server), "fingerprint",
                              fingerprint(server));
    if (server->options->snapshot_threshold > 0) {
        json_object_set_new(reply, "applied", json_copy(server->applied));
    }
    if (server->restored.index > 0) {
        json_object_set_new(reply, "restored",
                            json_pack("{s:I, s:I}", "index", (json_int_t)server->restored.index,
                                      "term", (json_int_t)server->restored.term));
    }
    return reply;
}

static json_t *answer_event(struct cluster *cluster, json_t *request, const char *type,
                            json_int_t msg_id)
{
    const struct event *event = find_event(type);
    if (event == nullptr) {
        return error_reply(msg_id, NOT_SUPPORTED, "there is no such request");
    }
    struct server *server = find_server(cluster, request);
    if (server == nullptr) {
        return error_reply(msg_id, MALFORMED_REQUEST, "there is no such server");
    }
    if (!(server->is_up ? event->while_up : event->while_down)) {
        return error_reply(msg_id, MALFORMED_REQUEST,
                           server->is_up ? "the server is up" : "the server is down");
    }
    struct result result = event->happen(server, request);
    json_t *reply = result.code == 0 ? event_reply(server, type, msg_id)
                                     : error_reply(msg_id, result.code, result.text);
    json_decref(server->sent);
    server->sent = json_array();
    json_array_clear(server->applied);
    server->restored = (struct position){0};
    return reply;
}

/* --- lines ---------------------------------------------------------------------------------- */

static json_t *answer(struct cluster *cluster, json_t *request)
{
    json_int_t msg_id = json_integer_value(json_object_get(request, "msg_id"));
    const char *type = json_string_value(json_object_get(request, "type"));
    if (type == nullptr) {
        return error_reply(msg_id, MALFORMED_REQUEST, "not a JSON object with a type");
    }
    if (strcmp(type, "init") == 0) {
        return init(cluster, request, msg_id);
    }
    return answer_event(cluster, request, type, msg_id);
}

int main()
{
    struct cluster cluster = {0};
    char *line = nullptr;
    size_t size = 0;
    ssize_t length;
    while ((length = getline(&line, &size, stdin)) > 0) {
        json_t *request = json_loadb(line, (size_t)length, 0, nullptr);
        json_t *reply = answer(&cluster, request);
        char *text = json_dumps(reply, JSON_COMPACT);
        puts(text);
        fflush(stdout);
        free(text);
        json_decref(reply);
        json_decref(request);
    }
    free(line);
    return 0;
}
