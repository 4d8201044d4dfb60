#include "server.h"

#include "messages.h"
#include "snapshots.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The constant time, in milliseconds.
 *
 * No time passes between events. To let a timer fire, the adapter sets its start back. The library
 * cannot tell the difference, because it only compares the start of a timer with the time, and sets
 * the start to the time when it has handled the timer. So after every event each start is NOW (or 0
 * for never), and states can repeat however long a run is. Timers that do not fire behave as if
 * they had just been restarted, which is possible in an asynchronous system. */
#define NOW ((raft_time)1000 * 1000)

void *checked(void *pointer)
{
    if (pointer == NULL) {
        fprintf(stderr, "out of memory\n");
        abort();
    }
    return pointer;
}

const char *address_of(raft_id id, char address[ADDRESS_SIZE])
{
    snprintf(address, ADDRESS_SIZE, "%llu", id);
    return address;
}

/* --- entries ------------------------------------------------------------------------------- */

struct raft_entry *allocate_entries(size_t n, size_t size)
{
    if (n == 0) {
        return NULL;
    }
    struct raft_entry *entries = checked(raft_calloc(n, sizeof *entries));
    void *batch = checked(raft_malloc(size));
    for (size_t i = 0; i < n; i++) {
        entries[i].batch = batch;
    }
    return entries;
}

static struct raft_entry *copy_entries(const struct raft_entry *entries, size_t n)
{
    size_t size = 0;
    for (size_t i = 0; i < n; i++) {
        size += entries[i].buf.len;
    }
    struct raft_entry *copies = allocate_entries(n, size);
    char *data = n == 0 ? NULL : copies[0].batch;
    for (size_t i = 0; i < n; i++) {
        copies[i].term = entries[i].term;
        copies[i].type = entries[i].type;
        copies[i].buf = (struct raft_buffer){.base = data, .len = entries[i].buf.len};
        memcpy(data, entries[i].buf.base, entries[i].buf.len);
        data += entries[i].buf.len;
    }
    return copies;
}

/* --- the disk ------------------------------------------------------------------------------ */

/* Remove the entry `index` and all entries after it. */
static void disk_truncate(struct disk *disk, raft_index index)
{
    while (disk->n_entries > 0 && disk->base.index + disk->n_entries >= index) {
        raft_free(disk->entries[--disk->n_entries].buf.base);
    }
}

/* Takes ownership of `data`, which was allocated with raft_malloc(). */
static void disk_append(struct disk *disk, raft_term term, int type, struct raft_buffer data)
{
    size_t size = (disk->n_entries + 1) * sizeof *disk->entries;
    disk->entries = checked(realloc(disk->entries, size));
    disk->entries[disk->n_entries++] =
        (struct raft_entry){.term = term, .type = (unsigned short)type, .buf = data};
}

/* --- the I/O backend ----------------------------------------------------------------------- */

static struct server *server_of(struct raft_io *io)
{
    return io->impl;
}

static int io_init(struct raft_io *io, raft_id id, const char *address)
{
    (void)io, (void)id, (void)address;
    return 0;
}

static void io_close(struct raft_io *io, raft_io_close_cb cb)
{
    cb(io);
}

static int io_load(struct raft_io *io,
                   raft_term *term,
                   raft_id *voted_for,
                   struct raft_snapshot **snapshot,
                   raft_index *start_index,
                   struct raft_entry *entries[],
                   size_t *n_entries)
{
    const struct disk *disk = &server_of(io)->disk;
    *term = disk->term;
    *voted_for = disk->voted_for;
    *snapshot = load_snapshot(server_of(io));
    *start_index = disk->base.index + 1;
    *entries = copy_entries(disk->entries, disk->n_entries);
    *n_entries = disk->n_entries;
    return 0;
}

static int io_start(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
    (void)msecs;
    server_of(io)->tick = tick;
    server_of(io)->receive = recv;
    return 0;
}

static int io_bootstrap(struct raft_io *io, const struct raft_configuration *configuration)
{
    struct disk *disk = &server_of(io)->disk;
    struct raft_buffer data;
    int error = raft_configuration_encode(configuration, &data);
    if (error == 0) {
        disk->term = 1;
        disk_append(disk, 1, RAFT_CHANGE, data);
    }
    return error;
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    server_of(io)->disk.term = term;
    server_of(io)->disk.voted_for = 0;
    return 0;
}

static int io_set_vote(struct raft_io *io, raft_id id)
{
    server_of(io)->disk.voted_for = id;
    return 0;
}

void wait_for(struct server *server, struct request request)
{
    size_t size = (server->n_requests + 1) * sizeof *server->requests;
    server->requests = checked(realloc(server->requests, size));
    server->requests[server->n_requests++] = request;
}

static int io_append(struct raft_io *io,
                     struct raft_io_append *req,
                     const struct raft_entry entries[],
                     unsigned n,
                     raft_io_append_cb cb)
{
    struct server *server = server_of(io);
    for (unsigned i = 0; i < n; i++) {
        struct raft_buffer data = {checked(raft_malloc(entries[i].buf.len)), entries[i].buf.len};
        memcpy(data.base, entries[i].buf.base, data.len);
        disk_append(&server->disk, entries[i].term, entries[i].type, data);
    }
    req->cb = cb;
    wait_for(server, (struct request){.append = req});
    return 0;
}

static int io_truncate(struct raft_io *io, raft_index index)
{
    disk_truncate(&server_of(io)->disk, index);
    return 0;
}

static int io_send(struct raft_io *io,
                   struct raft_io_send *req,
                   const struct raft_message *message,
                   raft_io_send_cb cb)
{
    struct server *server = server_of(io);
    json_t *encoded = encode_message(server->id, message);
    /* A refused pre-vote echoes the proposed term, which its receiver does not enter. */
    const struct raft_request_vote_result *result = &message->request_vote_result;
    if (message->type == RAFT_IO_REQUEST_VOTE_RESULT && !result->vote_granted &&
        result->term > server->raft.current_term) {
        json_object_set_new(json_object_get(encoded, "fields"), "term",
                            json_integer((json_int_t)server->raft.current_term));
    }
    json_array_append_new(server->sent, encoded);
    req->cb = cb;
    wait_for(server, (struct request){.send = req});
    return 0;
}

static raft_time io_time(struct raft_io *io)
{
    (void)io;
    return NOW;
}

static int io_random(struct raft_io *io, int min, int max)
{
    (void)io, (void)max;
    return min;
}

/* This is never called, because no configuration is forced. */
static int io_recover(struct raft_io *io, const struct raft_configuration *configuration)
{
    (void)io, (void)configuration;
    return RAFT_INVALID;
}

static struct raft_io io_of(struct server *server)
{
    return (struct raft_io){
        .version = 1,
        .impl = server,
        .init = io_init,
        .close = io_close,
        .load = io_load,
        .start = io_start,
        .bootstrap = io_bootstrap,
        .recover = io_recover,
        .set_term = io_set_term,
        .set_vote = io_set_vote,
        .send = io_send,
        .append = io_append,
        .truncate = io_truncate,
        .snapshot_put = io_snapshot_put,
        .snapshot_get = io_snapshot_get,
        .time = io_time,
        .random = io_random,
    };
}

/* --- start and stop ------------------------------------------------------------------------- */

/* Tell the library that its writes and messages are complete, including those that it requests in
 * response, until it waits for none. */
static void run_to_end(struct server *server)
{
    for (size_t i = 0; i < server->n_requests; i++) {
        struct request done = server->requests[i];
        if (done.append != NULL) {
            done.append->cb(done.append, 0);
        } else if (done.put != NULL) {
            done.put->cb(done.put, 0);
        } else if (done.get != NULL) {
            done.get->cb(done.get, load_snapshot(server), 0);
        } else if (done.send->cb != NULL) {
            done.send->cb(done.send, 0);
        }
    }
    server->n_requests = 0;
    report_applied(server);
}

static int initialise(struct server *server)
{
    char address[ADDRESS_SIZE];
    server->io = io_of(server);
    server->fsm = empty_state_machine();
    int error = raft_init(&server->raft, &server->io, &server->fsm, server->id,
                          address_of(server->id, address));
    if (error == 0) {
        server->is_up = true;
        raft_set_pre_vote(&server->raft, server->options->pre_vote);
        unsigned threshold = server->options->snapshot_threshold;
        raft_set_snapshot_threshold(&server->raft, threshold == 0 ? UINT_MAX : threshold);
        raft_set_snapshot_trailing(&server->raft, 1); /* the least: 0 would discard the whole log */
    }
    return error;
}

/* Write the configuration, in which all servers vote, to an empty disk. */
static int bootstrap(struct server *server)
{
    struct raft_configuration configuration = configuration_of(server->options);
    int error = raft_bootstrap(&server->raft, &configuration);
    raft_configuration_close(&configuration);
    return error;
}

static int start(struct server *server)
{
    int error = raft_start(&server->raft);
    server->last_reported = server->raft.last_applied;
    run_to_end(server);
    return error;
}

void server_crash(struct server *server)
{
    if (server->is_up) {
        raft_close(&server->raft, NULL);
        server->is_up = false;
    }
}

int server_restart(struct server *server)
{
    int error = initialise(server);
    return error == 0 ? start(server) : error;
}

int server_reset(struct server *server)
{
    server_crash(server);
    disk_truncate(&server->disk, 1);
    server->disk.base = server->disk.snapshot = (struct position){0};
    server->disk.term = 0;
    server->disk.voted_for = 0;
    int error = initialise(server);
    if (error == 0) {
        error = bootstrap(server);
    }
    return error == 0 ? start(server) : error;
}

/* --- events -------------------------------------------------------------------------------- */

/* A leader also has an election timer. When it fires, the leader steps down unless it has heard
 * from a majority since the last time. */
void server_election_timeout(struct server *server)
{
    /* A randomised timeout is at most twice as long as this one. */
    server->raft.election_timer_start = NOW - 2 * server->raft.election_timeout;
    server->tick(&server->io);
    run_to_end(server);
}

/* Unanswered snapshots time out, too. */
void server_heartbeat_timeout(struct server *server)
{
    struct raft *raft = &server->raft;
    if (raft->state == RAFT_LEADER) {
        for (unsigned i = 0; i < raft->configuration.n; i++) {
            raft->leader_state.progress[i].last_send = NOW - raft->heartbeat_timeout;
            raft->leader_state.progress[i].snapshot_last_send = NOW - raft->install_snapshot_timeout;
        }
        server->tick(&server->io);
        run_to_end(server);
    }
}

void server_quorum_check(struct server *server)
{
    if (server->raft.state == RAFT_LEADER) {
        server_election_timeout(server);
    }
}

/* An error only means that the request does not apply. */
void server_transfer(struct server *server, raft_id target)
{
    if (raft_transfer(&server->raft, &server->transfer, target, NULL) == 0) {
        run_to_end(server);
    }
}

void server_transfer_timeout(struct server *server)
{
    if (server->raft.transfer != NULL) {
        server->transfer.start = NOW - server->raft.election_timeout;
        server->tick(&server->io);
        run_to_end(server);
    }
}

bool server_is_heartbeat_due(const struct server *server, raft_time last_send)
{
    return NOW - last_send >= server->raft.heartbeat_timeout;
}

static void free_proposal(struct raft_apply *req, int status, void *result)
{
    (void)status, (void)result;
    free(req);
}

/* The entry's data includes the terminating zero, so that it can be read as a string. */
int server_propose(struct server *server, const char *command)
{
    struct raft_apply *req = checked(calloc(1, sizeof *req));
    struct raft_buffer data = {.len = strlen(command) + 1};
    data.base = checked(raft_malloc(data.len));
    memcpy(data.base, command, data.len);
    int error = raft_apply(&server->raft, req, &data, 1, free_proposal);
    if (error != 0) {
        raft_free(data.base);
        free(req);
        return error == RAFT_NOTLEADER ? 0 : error;
    }
    run_to_end(server);
    return 0;
}

void server_deliver(struct server *server, struct raft_message *message)
{
    server->receive(&server->io, message);
    run_to_end(server);
}
