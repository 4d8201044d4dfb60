/* The log on a server's disk. */
#ifndef DISK_H
#define DISK_H

#include "members.h"

struct position {
    raft_index index;
    raft_term term;
};

/* The first entry follows `base`. */
struct disk {
    struct position base;     /* the last discarded entry */
    struct members members;   /* as of that entry */
    struct position snapshot; /* the last entry of the snapshot */
    struct members snapshot_members;
    raft_index snapshot_members_index;
    struct raft_entry *entries;
    size_t n_entries;
};

/* Copies the entry's data. */
void disk_append(struct disk *disk, const struct raft_entry *entry);

/* Remove the entry `index` and all entries after it. */
void disk_truncate(struct disk *disk, raft_index index);

void disk_discard_first(struct disk *disk);

/* Release everything. The disk is then empty. */
void disk_clear(struct disk *disk);

/* Make `disk` a copy of `source`. */
void disk_assign(struct disk *disk, const struct disk *source);

#endif
