#include "disk.h"

#include "server.h"

#include <stdlib.h>
#include <string.h>

void disk_append(struct disk *disk, const struct raft_entry *entry)
{
    struct raft_buffer data = {checked(malloc(entry->buf.len)), entry->buf.len};
    memcpy(data.base, entry->buf.base, data.len);
    disk->entries = checked(realloc(disk->entries, (disk->n_entries + 1) * sizeof *disk->entries));
    disk->entries[disk->n_entries++] =
        (struct raft_entry){.term = entry->term, .type = entry->type, .buf = data};
}

void disk_truncate(struct disk *disk, raft_index index)
{
    while (disk->n_entries > 0 && disk->base.index + disk->n_entries >= index) {
        free(disk->entries[--disk->n_entries].buf.base);
    }
}

void disk_discard_first(struct disk *disk)
{
    disk->base = (struct position){disk->base.index + 1, disk->entries[0].term};
    if (disk->entries[0].type == RAFT_CHANGE) {
        disk->members = members_in(&disk->entries[0]);
    }
    free(disk->entries[0].buf.base);
    memmove(disk->entries, disk->entries + 1, --disk->n_entries * sizeof *disk->entries);
}

void disk_clear(struct disk *disk)
{
    disk_truncate(disk, 1);
    free(disk->entries);
    *disk = (struct disk){.members = no_members()};
}

void disk_assign(struct disk *disk, const struct disk *source)
{
    disk_clear(disk);
    *disk = *source;
    disk->entries = nullptr;
    disk->n_entries = 0;
    for (size_t i = 0; i < source->n_entries; i++) {
        disk_append(disk, &source->entries[i]);
    }
}
