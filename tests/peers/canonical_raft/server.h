/* One server: canonical raft on an I/O backend in memory, driven one event at a time. */
#ifndef SERVER_H
#define SERVER_H

#include "disk.h"

/* The size of a buffer for any server's address, which is its number. */
#define ADDRESS_SIZE 24

/* What is the same for all servers. */
struct cluster_options {
    struct members initial;
    bool pre_vote;
    /* Entries are written only on the event `persist`. */
    bool async_disk;
    /* The library always has these two. They say whether the adapter declares them. */
    bool check_quorum; /* with stickiness */
    bool transfer;
    /* A server takes a snapshot whenever it has applied so many entries; 0 for never. */
    unsigned snapshot_threshold;
};

/* Entries that are being written, and the disk once they are. */
struct write {
    struct raft_io_append *append;
    struct disk result;
    raft_index leader_commit; /* the library keeps this of a request until its entries are written */
};

/* An operation for whose completion the library waits; exactly one field is set. */
struct request {
    struct raft_io_append *append;
    struct raft_io_send *send;
    struct raft_io_snapshot_put *put;
    struct raft_io_snapshot_get *get;
};

struct server {
    raft_id id;
    const struct cluster_options *options;
    bool is_up;

    /* The state that survives a crash. The library waits until term and vote are written. */
    raft_term term;
    raft_id voted_for;
    struct disk durable;
    /* The outstanding writes, the oldest first, and the disk after all of them. */
    struct write *writes;
    size_t n_writes;
    struct disk disk;

    /* Valid only while the server is up: */
    struct raft raft;
    struct raft_fsm fsm;
    struct raft_io io;
    struct raft_transfer transfer;
    struct raft_change change;
    raft_io_tick_cb tick;
    raft_io_recv_cb receive;

    /* Of the request that is being delivered, or 0. */
    raft_index leader_commit;

    /* The writes and messages of the current event, in order. */
    struct request *requests;
    size_t n_requests;

    /* The messages sent during the current event, as the array `messages` of the reply. */
    json_t *sent;
    /* Likewise `applied`, which has the entries up to `last_reported`, and `restored`. */
    json_t *applied;
    raft_index last_reported;
    struct position restored;
};

/* Functions that return an int return 0 or an error code of raft.h. After an error, or after the
 * library has shut itself down (RAFT_UNAVAILABLE), only a reset is possible. */

/* Put the server into its initial state: up, with a disk that contains only the configuration.
 * Before the first reset, all fields but `id` and `options` must be zero. */
int server_reset(struct server *server);

/* Stop the server. It loses everything but the disk. */
void server_crash(struct server *server);

int server_restart(struct server *server);

/* Events at a server that is up. Messages that it sends are added to `sent`. */

void server_election_timeout(struct server *server);
void server_heartbeat_timeout(struct server *server);
void server_quorum_check(struct server *server);
void server_transfer(struct server *server, raft_id target);
void server_transfer_timeout(struct server *server);
void server_persist(struct server *server);
void server_change(struct server *server, json_t *members);
int server_propose(struct server *server, const char *command);

/* Takes ownership of the entries of `message`, whose `server_id` is the sender. */
void server_deliver(struct server *server, struct raft_message *message);

/* Whether a heartbeat is due if the last message was sent at `last_send`. */
bool server_is_heartbeat_due(const struct server *server, raft_time last_send);

/* The address of the server `id`, in `address`. */
const char *address_of(raft_id id, char address[ADDRESS_SIZE]);

/* Aborts if an allocation has failed. */
void *checked(void *pointer);

/* The library must not be told that a request is complete before its own call has returned. */
void wait_for(struct server *server, struct request request);

/* Complete the oldest outstanding write. The library learns of it at the end of the event. */
void complete_write(struct server *server);

/* Allocate `n` entries with `size` bytes of data in total, in the form that the library requires:
 * one array, and one batch of data. Returns nullptr if `n` is 0. */
struct raft_entry *allocate_entries(size_t n, size_t size);

#endif
