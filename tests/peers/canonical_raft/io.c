#include "io.h"

#include "messages.h"
#include "snapshots.h"

#include <stdlib.h>
#include <string.h>

/* --- entries ------------------------------------------------------------------------------- */

struct raft_entry *allocate_entries(size_t n, size_t size)
{
    if (n == 0) {
        return nullptr;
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
    char *data = n == 0 ? nullptr : copies[0].batch;
    for (size_t i = 0; i < n; i++) {
        copies[i].term = entries[i].term;
        copies[i].type = entries[i].type;
        copies[i].buf = (struct raft_buffer){.base = data, .len = entries[i].buf.len};
        memcpy(data, entries[i].buf.base, entries[i].buf.len);
        data += entries[i].buf.len;
    }
    return copies;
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
    /* A closing server only releases the entries of its writes. */
    struct server *server = server_of(io);
    for (size_t i = 0; i < server->n_writes; i++) {
        server->writes[i].append->cb(server->writes[i].append, 0);
        disk_clear(&server->writes[i].result);
    }
    server->n_writes = 0;
    disk_assign(&server->disk, &server->durable);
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
    *term = server_of(io)->term;
    *voted_for = server_of(io)->voted_for;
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
    struct server *server = server_of(io);
    struct raft_entry entry = {.term = 1, .type = RAFT_CHANGE};
    int error = raft_configuration_encode(configuration, &entry.buf);
    if (error == 0) {
        server->term = 1;
        disk_append(&server->disk, &entry);
        disk_assign(&server->durable, &server->disk);
        raft_free(entry.buf.base);
    }
    return error;
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    server_of(io)->term = term;
    server_of(io)->voted_for = 0;
    return 0;
}

static int io_set_vote(struct raft_io *io, raft_id id)
{
    server_of(io)->voted_for = id;
    return 0;
}

void wait_for(struct server *server, struct request request)
{
    size_t size = (server->n_requests + 1) * sizeof *server->requests;
    server->requests = checked(realloc(server->requests, size));
    server->requests[server->n_requests++] = request;
}

void complete_write(struct server *server)
{
    struct write oldest = server->writes[0];
    memmove(server->writes, server->writes + 1, --server->n_writes * sizeof oldest);
    disk_clear(&server->durable);
    server->durable = oldest.result;
    wait_for(server, (struct request){.append = oldest.append});
}

static int io_append(struct raft_io *io,
                     struct raft_io_append *req,
                     const struct raft_entry entries[],
                     unsigned n,
                     raft_io_append_cb cb)
{
    struct server *server = server_of(io);
    for (unsigned i = 0; i < n; i++) {
        disk_append(&server->disk, &entries[i]);
    }
    req->cb = cb;
    struct write write = {.append = req, .leader_commit = server->leader_commit};
    disk_assign(&write.result, &server->disk);
    server->writes = checked(realloc(server->writes, (server->n_writes + 1) * sizeof write));
    server->writes[server->n_writes++] = write;
    if (!server->options->async_disk) {
        complete_write(server);
    }
    return 0;
}

/* This becomes durable with the entries that replace these. */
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

struct raft_io io_of(struct server *server)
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
