/* An adapter for raft-ref; `raft-ref adapter protocol` prints the protocol.
 *
 * struct server is a small Raft. Replace the bodies of the functions server_* with calls of yours.
 * If your code aborts on an event, raft-ref reports a failed step and starts a new process. */

#define _POSIX_C_SOURCE 200809L
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

constexpr int MAX_SERVERS = 15;

/* List the fields of the state and the events that you cannot provide. */
static json_t *about() {
    return json_pack("{ss s[] s[] s[sss]}", "name", "example in C", "unobservable", "unsupported",
                     "reports", "applied", "answers", "election_timer");
}

static int number(json_t *o, const char *key) { return json_integer_value(json_object_get(o, key)); }
static const char *text(json_t *o, const char *key) { return json_string_value(json_object_get(o, key)); }
static bool is(const char *one, const char *other) { return strcmp(one, other) == 0; }

static json_t *outbox; /* the messages of the current event */
static json_t *answers; /* its answers to clients */
static const char *timer; /* what that event has done to the election timer */

/* Call this when your server resets its election timer, or do not report election_timer. */
static void reset_timer() { timer = "reset"; }

/* Call this when your server tells a client that its command is committed. */
static void acknowledge(const char *command, int index) {
    json_array_append_new(answers, json_pack("{ss ss si}", "command", command,
                                             "outcome", "committed", "index", index));
}

struct server {
    int id, count, term, vote, commit, last_applied;
    const char *role;
    json_t *log;
    int votes[MAX_SERVERS + 1], match[MAX_SERVERS + 1];
};

/* Call this from your transport. The payload is your own encoding; kind and fields have the names
 * of Figure 2. Takes the reference to fields. */
static void server_send(struct server *s, int to, const char *kind, json_t *fields) {
    json_object_set_new(fields, "term", json_integer(s->term));
    json_t *m = json_pack("{si si ss so}", "from", s->id, "to", to, "kind", kind, "fields", fields);
    char *payload = json_dumps(m, JSON_COMPACT);
    json_object_set_new(m, "payload", json_string(payload));
    free(payload);
    json_array_append_new(outbox, m);
}

/* --- the inside of the example: delete it --- */

static int last_index(struct server *s) { return json_array_size(s->log); }

static int term_at(struct server *s, int index) {
    return index == 0 ? 0 : number(json_array_get(s->log, index - 1), "term");
}

/* Whether the server and the others whose value is at least `least` are a majority. */
static bool has_majority(struct server *s, const int *values, int least) {
    int count = 0;
    for (int node = 1; node <= s->count; node++) count += node == s->id || values[node] >= least;
    return 2 * count > s->count;
}

static void count_vote(struct server *s, int voter) {
    s->votes[voter] = 1;
    if (has_majority(s, s->votes, 1)) {
        s->role = "leader";
        memset(s->match, 0, sizeof s->match);
    }
}

static void advance_commit(struct server *s) {
    for (int index = s->commit + 1; index <= last_index(s); index++) {
        if (has_majority(s, s->match, index) && term_at(s, index) == s->term) {
            s->commit = index;
            acknowledge(text(json_array_get(s->log, index - 1), "command"), index);
        }
    }
}

static void request_vote(struct server *s, int from, json_t *m) {
    int lead = number(m, "last_log_term") - term_at(s, last_index(s));
    if (lead == 0) lead = number(m, "last_log_index") - last_index(s);
    bool granted = lead >= 0 && (s->vote == 0 || s->vote == from);
    if (granted) s->vote = from;
    if (granted) reset_timer();
    server_send(s, from, "RequestVoteReply", json_pack("{sb}", "vote_granted", granted));
}

static void append_entries(struct server *s, int from, json_t *m) {
    s->role = "follower";
    reset_timer();
    int index = number(m, "prev_log_index");
    bool success = term_at(s, index) == number(m, "prev_log_term");
    if (success) {
        size_t at;
        json_t *entry;
        json_array_foreach(json_object_get(m, "entries"), at, entry) {
            if (term_at(s, ++index) == number(entry, "term")) continue;
            while (last_index(s) >= index) json_array_remove(s->log, last_index(s) - 1);
            json_array_append(s->log, entry);
        }
        while (s->commit < number(m, "leader_commit") && s->commit < index) s->commit++;
    }
    server_send(s, from, "AppendEntriesReply",
                json_pack("{sb si}", "success", success, "match_index", success ? index : 0));
}

static void receive(struct server *s, int from, const char *kind, json_t *m) {
    if (number(m, "term") < s->term) return;
    if (number(m, "term") > s->term) {
        s->term = number(m, "term");
        s->vote = 0;
        s->role = "follower";
    }
    if (is(kind, "RequestVote")) {
        request_vote(s, from, m);
    } else if (is(kind, "AppendEntries")) {
        append_entries(s, from, m);
    } else if (is(kind, "RequestVoteReply") && is(s->role, "candidate")) {
        if (json_is_true(json_object_get(m, "vote_granted"))) count_vote(s, from);
    } else if (is(kind, "AppendEntriesReply") && is(s->role, "leader")) {
        if (number(m, "match_index") > s->match[from]) s->match[from] = number(m, "match_index");
        advance_commit(s);
    }
}

/* --- the server: call your code here --- */

/* Makes s, which is zeroed or was in use, server id of 1 to count, with an empty disk. options has
 * the values of --option. */
static void server_reset(struct server *s, int id, int count, [[maybe_unused]] json_t *options) {
    json_decref(s->log);
    *s = (struct server){.id = id, .count = count, .role = "follower", .log = json_array()};
}

/* Keeps only what is on the disk. */
static void server_restart(struct server *s) {
    *s = (struct server){.id = s->id, .count = s->count, .role = "follower",
                         .term = s->term, .vote = s->vote, .log = s->log};
}

static void server_election_timeout(struct server *s) {
    if (is(s->role, "leader")) return;
    s->term++;
    s->vote = s->id;
    s->role = "candidate";
    memset(s->votes, 0, sizeof s->votes);
    reset_timer();
    count_vote(s, s->id);
    for (int peer = 1, last = last_index(s); peer <= s->count; peer++) {
        if (peer == s->id) continue;
        server_send(s, peer, "RequestVote",
                    json_pack("{si si}", "last_log_index", last, "last_log_term", term_at(s, last)));
    }
}

static void server_heartbeat_timeout(struct server *s) {
    if (!is(s->role, "leader")) return;
    for (int peer = 1; peer <= s->count; peer++) {
        if (peer == s->id) continue;
        int prev = s->match[peer];
        json_t *entries = json_array();
        for (int at = prev; at < last_index(s); at++)
            json_array_append(entries, json_array_get(s->log, at));
        server_send(s, peer, "AppendEntries",
                    json_pack("{si si so si}", "prev_log_index", prev, "prev_log_term",
                              term_at(s, prev), "entries", entries, "leader_commit", s->commit));
    }
}

static void server_propose(struct server *s, const char *command) {
    if (!is(s->role, "leader")) return;
    json_array_append_new(s->log, json_pack("{si ss}", "term", s->term, "command", command));
    advance_commit(s);
    server_heartbeat_timeout(s);
}

static void server_deliver(struct server *s, int from, const char *payload) {
    json_t *m = json_loads(payload, 0, nullptr);
    receive(s, from, text(m, "kind"), json_object_get(m, "fields"));
    json_decref(m);
}

/* The entries that the state machine got since the last call. */
static json_t *server_applied(struct server *s) {
    json_t *applied = json_array();
    while (s->last_applied < s->commit) {
        json_t *entry = json_copy(json_array_get(s->log, s->last_applied++));
        json_object_set_new(entry, "index", json_integer(s->last_applied));
        json_array_append_new(applied, entry);
    }
    return applied;
}

static json_t *server_state(struct server *s) {
    return json_pack("{si so ss sO si}", "current_term", s->term,
                     "voted_for", s->vote ? json_integer(s->vote) : json_null(),
                     "role", s->role, "log", s->log, "commit_index", s->commit);
}

/* Everything that influences later steps; no addresses, padding, times or statistics. */
static json_t *server_fingerprint(struct server *s) {
    json_t *all = json_pack("[o i]", server_state(s), s->last_applied);
    for (int node = 1; node <= s->count; node++)
        json_array_append_new(all, json_pack("[i i]", s->votes[node], s->match[node]));
    return all;
}

/* --- the protocol: keep it --- */

static struct server servers[MAX_SERVERS + 1];
static int server_count;
static json_t *options;

static json_t *with_view(struct server *s, json_t *reply) {
    json_t *all = server_fingerprint(s);
    char *fingerprint = json_dumps(all, JSON_COMPACT | JSON_ENCODE_ANY);
    json_object_set_new(reply, "state", server_state(s));
    json_object_set_new(reply, "fingerprint", json_string(fingerprint));
    free(fingerprint);
    json_decref(all);
    return reply;
}

static json_t *unsupported(const char *why) {
    return json_pack("{ss si ss}", "type", "error", "code", 10, "text", why);
}

static json_t *init(json_t *request) {
    if (number(request, "protocol_version") != 1) return unsupported("unknown version of the protocol");
    server_count = json_array_size(json_object_get(request, "nodes"));
    if (server_count > MAX_SERVERS) return unsupported("more servers than MAX_SERVERS");
    options = json_incref(json_object_get(request, "options"));
    json_t *reply = about(), *states = json_array();
    for (int node = 1; node <= server_count; node++) {
        server_reset(&servers[node], node, server_count, options);
        json_array_append_new(states, with_view(&servers[node], json_pack("{si}", "node", node)));
    }
    json_object_set_new(reply, "states", states);
    return reply;
}

static json_t *answer(const char *type, json_t *request) {
    int node = number(request, "node");
    struct server *s = &servers[node];
    timer = "kept";
    if (is(type, "init")) return init(request);
    if (is(type, "crash")) return json_object(); /* nothing happens to a server until its restart */
    if (is(type, "reset")) server_reset(s, node, server_count, options);
    else if (is(type, "restart")) server_restart(s);
    else if (is(type, "election_timeout")) server_election_timeout(s);
    else if (is(type, "heartbeat_timeout")) server_heartbeat_timeout(s);
    else if (is(type, "propose")) server_propose(s, text(request, "command"));
    else if (is(type, "deliver")) server_deliver(s, number(request, "from"), text(request, "payload"));
    else return unsupported("no such request");
    return with_view(s, json_pack("{sO so sO ss}", "messages", outbox, "applied", server_applied(s),
                                  "answers", answers, "election_timer", timer));
}

int main() {
    FILE *replies = fdopen(dup(STDOUT_FILENO), "w");
    dup2(STDERR_FILENO, STDOUT_FILENO); /* for all other output */
    outbox = json_array();
    answers = json_array();
    for (json_t *request; (request = json_loadf(stdin, JSON_DISABLE_EOF_CHECK, nullptr));) {
        const char *type = text(request, "type");
        json_t *reply = json_pack("{ss+ sO}", "type", type, "_ok",
                                  "in_reply_to", json_object_get(request, "msg_id"));
        json_object_update_new(reply, answer(type, request));
        json_dumpf(reply, replies, JSON_COMPACT);
        fputc('\n', replies);
        fflush(replies);
        json_decref(reply);
        json_decref(request);
        json_array_clear(outbox);
        json_array_clear(answers);
    }
    return 0;
}
