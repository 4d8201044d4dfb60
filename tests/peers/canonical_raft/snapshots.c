#include "snapshots.h"

#include "messages.h"

#include <stdlib.h>
#include <string.h>

/* --- the state machine, which ignores all commands ------------------------------------------- */

static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *data, void **result)
{
    (void)fsm, (void)data;
    *result = NULL;
    return 0;
}

struct raft_buffer snapshot_data(void)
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

struct raft_fsm empty_state_machine(void)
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

void add_voter(struct raft_configuration *configuration, raft_id id)
{
    char address[ADDRESS_SIZE];
    if (raft_configuration_add(configuration, id, address_of(id, address), RAFT_VOTER) != 0) {
        abort();
    }
}

struct raft_configuration configuration_of(const struct cluster_options *options)
{
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    for (size_t i = 0; i < options->n_ids; i++) {
        add_voter(&configuration, options->ids[i]);
    }
    return configuration;
}

struct raft_snapshot *load_snapshot(const struct server *server)
{
    if (server->disk.snapshot.index == 0) {
        return NULL;
    }
    struct raft_snapshot *snapshot = checked(raft_malloc(sizeof *snapshot));
    snapshot->index = server->disk.snapshot.index;
    snapshot->term = server->disk.snapshot.term;
    snapshot->configuration = configuration_of(server->options);
    snapshot->configuration_index = 1;
    fsm_snapshot(NULL, &snapshot->bufs, &snapshot->n_bufs);
    return snapshot;
}

static void discard_first(struct disk *disk)
{
    disk->base = (struct position){disk->base.index + 1, disk->entries[0].term};
    raft_free(disk->entries[0].buf.base);
    memmove(disk->entries, disk->entries + 1, --disk->n_entries * sizeof *disk->entries);
}

/* `trailing` of the snapshot's entries stay in the log. With 0, it is a leader's snapshot, which
 * replaces the whole log. */
int io_snapshot_put(struct raft_io *io,
                    unsigned trailing,
                    struct raft_io_snapshot_put *req,
                    const struct raft_snapshot *snapshot,
                    raft_io_snapshot_put_cb cb)
{
    struct server *server = io->impl;
    struct disk *disk = &server->disk;
    report_applied(server);
    disk->snapshot = (struct position){snapshot->index, snapshot->term};
    while (disk->n_entries > 0 && (trailing == 0 || disk->base.index + trailing < snapshot->index)) {
        discard_first(disk);
    }
    if (trailing == 0) {
        server->restored = disk->base = disk->snapshot;
    }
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
