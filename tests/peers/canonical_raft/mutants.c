/* Bugs in the library's snapshots. With a MUTANT, `build` links the static library, and the linker
 * redirects its internal calls of two functions to these. */
#include <raft.h>
#include <string.h>

#ifdef MUTANT

#define IS(name) (strcmp(MUTANT, name) == 0)

raft_index logLastIndex(struct raft_log *log);
void logTruncate(struct raft_log *log, raft_index index);
void __real_logSnapshot(struct raft_log *log, raft_index last_index, unsigned trailing);
int __real_replicationInstallSnapshot(struct raft *raft,
                                      const struct raft_install_snapshot *args,
                                      raft_index *rejected,
                                      bool *async);

void __wrap_logSnapshot(struct raft_log *log, raft_index last_index, unsigned trailing)
{
    if (IS("compacts-whole-log")) {
        last_index = logLastIndex(log);
        trailing = 0;
    }
    if (IS("compaction-drops-suffix") && last_index < logLastIndex(log)) {
        logTruncate(log, last_index + 1);
    }
    __real_logSnapshot(log, last_index, trailing);
}

int __wrap_replicationInstallSnapshot(struct raft *raft,
                                      const struct raft_install_snapshot *args,
                                      raft_index *rejected,
                                      bool *async)
{
    struct raft_install_snapshot changed = *args;
    if (IS("snapshot-index-off-by-one")) {
        changed.last_index++;
    }
    if (IS("old-snapshot-restored") && args->last_index < raft->log.offset) {
        raft->log.snapshot.last_index = 0;
    }
    if (IS("snapshot-forgets-vote")) {
        raft->voted_for = 0;
    }
    return __real_replicationInstallSnapshot(raft, &changed, rejected, async);
}

#endif
