#include "snapshots.h"

#include "messages.h"

/* --- the state machine, which ignores all commands ------------------------------------------- */

static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *data, void **result)
{
    (void)fsm, (void)data;
    *result = nullptr;
    return 0;
}

struct raft_buffer snapshot_data()
{
    return (struct raft_buffer){.base = checked(raft_calloc(1, 1)), .len = 1};
}

static int fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *n_bufs)
{
    (void)fsm;
    *bufs = checked(raft_malloc(sizeof **bufs));
    **bufs = snapshot_data();
    *n_bufs = 1;
    return 0;
}

static int fsm_restore(struct raft_fsm *fsm, struct raft_buffer *data)
{
    (void)fsm;
    raft_free(data->base);
    return 0;
}

struct raft_fsm empty_state_machine()
{
    return (struct raft_fsm){
        .version = 1,
        .apply = fsm_apply,
        .snapshot = fsm_snapshot,
        .restore = fsm_restore,
    };
}

/* The state machine gets neither indexes nor the library's own entries, so this follows
 * `last_applied`. */
void report_applied(struct server *server)
{
    const struct disk *disk = &server->disk;
    for (size_t i = 0; i < disk->n_entries; i++) {
        raft_index index = disk->base.index + 1 + i;
        if (server->last_reported < index && index <= server->raft.last_applied) {
            json_t *entry = encode_entry(&disk->entries[i]);
            json_object_set_new(entry, "index", json_integer((json_int_t)index));
            json_array_append_new(server->applied, entry);
        }
    }
    server->last_reported = server->raft.last_applied;
}

/* --- snapshots ------------------------------------------------------------------------------- */

struct raft_snapshot *load_snapshot(const struct server *server)
{
    if (server->disk.snapshot.index == 0) {
        return nullptr;
    }
    struct raft_snapshot *snapshot = checked(raft_malloc(sizeof *snapshot));
    snapshot->index = server->disk.snapshot.index;
    snapshot->term = server->disk.snapshot.term;
    snapshot->configuration = configuration_of(server->disk.snapshot_members);
    snapshot->configuration_index = server->disk.snapshot_members_index;
    fsm_snapshot(nullptr, &snapshot->bufs, &snapshot->n_bufs);
    return snapshot;
}

/* `trailing` of the snapshot's entries stay in the log. With 0, it is a leader's snapshot, which
 * replaces the whole log. A snapshot is written at once, after the outstanding writes. */
int io_snapshot_put(struct raft_io *io,
                    unsigned trailing,
                    struct raft_io_snapshot_put *req,
                    const struct raft_snapshot *snapshot,
                    raft_io_snapshot_put_cb cb)
{
    struct server *server = io->impl;
    struct disk *disk = &server->disk;
    report_applied(server);
    while (server->n_writes > 0) {
        complete_write(server);
    }
    disk->snapshot = (struct position){snapshot->index, snapshot->term};
    disk->snapshot_members = members_of(&snapshot->configuration);
    disk->snapshot_members_index = snapshot->configuration_index;
    while (disk->n_entries > 0 && (trailing == 0 || disk->base.index + trailing < snapshot->index)) {
        disk_discard_first(disk);
    }
    if (trailing == 0) {
        server->restored = disk->base = disk->snapshot;
        disk->members = disk->snapshot_members;
    }
    disk_assign(&server->durable, disk);
    req->cb = cb;
    wait_for(server, (struct request){.put = req});
    return 0;
}

int io_snapshot_get(struct raft_io *io,
                    struct raft_io_snapshot_get *req,
                    raft_io_snapshot_get_cb cb)
{
    req->cb = cb;
    wait_for(io->impl, (struct request){.get = req});
    return 0;
}
