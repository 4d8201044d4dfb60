#include "server.h"

#include "io.h"
#include "snapshots.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void *checked(void *pointer)
{
    if (pointer == nullptr) {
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

/* --- start and stop ------------------------------------------------------------------------- */

/* Tell the library that its writes and messages are complete, including those that it requests in
 * response, until it waits for none. */
static void run_to_end(struct server *server)
{
    for (size_t i = 0; i < server->n_requests; i++) {
        struct request done = server->requests[i];
        if (done.append != nullptr) {
            done.append->cb(done.append, 0);
        } else if (done.put != nullptr) {
            done.put->cb(done.put, 0);
        } else if (done.get != nullptr) {
            done.get->cb(done.get, load_snapshot(server), 0);
        } else if (done.send->cb != nullptr) {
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

/* Write the initial configuration to an empty disk. */
static int bootstrap(struct server *server)
{
    struct raft_configuration configuration = configuration_of(server->options->initial);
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
        raft_close(&server->raft, nullptr);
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
    disk_clear(&server->disk);
    server->term = server->voted_for = 0;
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
    if (raft_transfer(&server->raft, &server->transfer, target, nullptr) == 0) {
        run_to_end(server);
    }
}

void server_transfer_timeout(struct server *server)
{
    if (server->raft.transfer != nullptr) {
        server->transfer.start = NOW - server->raft.election_timeout;
        server->tick(&server->io);
        run_to_end(server);
    }
}

void server_persist(struct server *server)
{
    if (server->n_writes > 0) {
        complete_write(server);
        run_to_end(server);
    }
}

void server_change(struct server *server, json_t *members)
{
    if (request_change(&server->raft, &server->change, members) == 0) {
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
    if (message->type == RAFT_IO_APPEND_ENTRIES) {
        server->leader_commit = message->append_entries.leader_commit;
    }
    server->receive(&server->io, message);
    server->leader_commit = 0;
    run_to_end(server);
}
