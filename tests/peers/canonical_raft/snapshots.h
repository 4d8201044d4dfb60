/* The state machine, and snapshots on the disk. Neither has any contents. */
#ifndef SNAPSHOTS_H
#define SNAPSHOTS_H

#include "server.h"

struct raft_fsm empty_state_machine();

/* The contents of a snapshot, which the library frees. */
struct raft_buffer snapshot_data();

/* Add the entries that the library has applied since the last call to `server->applied`. */
void report_applied(struct server *server);

/* A copy of the snapshot on the disk, or nullptr. */
struct raft_snapshot *load_snapshot(const struct server *server);

int io_snapshot_put(struct raft_io *io,
                    unsigned trailing,
                    struct raft_io_snapshot_put *req,
                    const struct raft_snapshot *snapshot,
                    raft_io_snapshot_put_cb cb);

int io_snapshot_get(struct raft_io *io,
                    struct raft_io_snapshot_get *req,
                    raft_io_snapshot_get_cb cb);

#endif
