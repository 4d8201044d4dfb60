#include "observe.h"

#include "messages.h"

#include <stdio.h>
#include <stdlib.h>

/* The log is a circular buffer. */
static const struct raft_entry *entry_at(const struct raft_log *log, size_t i)
{
    return &log->entries[(log->front + i) % log->size];
}

static size_t count_entries(const struct raft_log *log)
{
    return log->front <= log->back ? log->back - log->front : log->size - log->front + log->back;
}

static const char *role_of(const struct raft *raft)
{
    switch (raft->state) {
        case RAFT_LEADER:
            return "leader";
        case RAFT_CANDIDATE:
            return raft->candidate_state.in_pre_vote ? "pre_candidate" : "candidate";
        default:
            return "follower";
    }
}

/* The fields of the persistent state. Takes ownership of `log`. */
static json_t *encode_stored(raft_term term,
                             raft_id vote,
                             struct position base,
                             struct members members,
                             json_t *log)
{
    json_t *stored = json_pack("{s:I, s:o, s:o, s:I, s:I}", "current_term", (json_int_t)term,
                               "voted_for", vote == 0 ? json_null() : json_integer((json_int_t)vote),
                               "log", log, "snapshot_index", (json_int_t)base.index,
                               "snapshot_term", (json_int_t)base.term);
    if (members_change) {
        json_object_set_new(stored, "snapshot_members", encode_members(members));
    }
    return stored;
}

static json_t *encode_disk(const struct server *server, const struct disk *disk)
{
    json_t *log = json_array();
    for (size_t i = 0; i < disk->n_entries; i++) {
        json_array_append_new(log, encode_entry(&disk->entries[i]));
    }
    return encode_stored(server->term, server->voted_for, disk->base, disk->members, log);
}

/* A server makes its acknowledgement when the write is complete, so no message waits. */
static json_t *observe_disk(const struct server *server)
{
    json_t *writes = json_array();
    for (size_t i = 0; i < server->n_writes; i++) {
        json_t *result = encode_disk(server, &server->writes[i].result);
        json_array_append_new(writes, json_pack("{s:o, s:[]}", "durable", result, "messages"));
    }
    return json_pack("{s:o, s:o}", "durable", encode_disk(server, &server->durable), "writes",
                     writes);
}

json_t *observe(const struct server *server)
{
    const struct raft *raft = &server->raft;
    json_t *log = json_array();
    for (size_t i = 0; i < count_entries(&raft->log); i++) {
        json_array_append_new(log, encode_entry(entry_at(&raft->log, i)));
    }
    /* The library forgets the term of the last discarded entry, unless its snapshot ends there. */
    bool is_known = raft->log.offset == raft->log.snapshot.last_index;
    struct position base = {raft->log.offset,
                            is_known ? raft->log.snapshot.last_term : server->disk.base.term};
    json_t *state =
        encode_stored(raft->current_term, raft->voted_for, base, server->disk.members, log);
    json_object_set_new(state, "role", json_string(role_of(raft)));
    json_object_set_new(state, "commit_index", json_integer((json_int_t)raft->commit_index));
    if (members_change) {
        json_object_set_new(state, "members", encode_members(members_of(&raft->configuration)));
    }
    if (server->options->async_disk) {
        json_object_set_new(state, "disk", observe_disk(server));
    }
    return state;
}

/* --- the fingerprint ------------------------------------------------------------------------ */

static void write_entry(FILE *out, const struct raft_entry *entry)
{
    fprintf(out, " %llu:%d:\"%s\"", entry->term, entry->type,
            entry->type == RAFT_CHANGE ? members_in(entry).roles : command_of(entry));
}

static void write_log(FILE *out, const struct raft_log *log)
{
    fprintf(out, "log={%llu %llu %llu", log->offset, log->snapshot.last_index,
            log->snapshot.last_term);
    for (size_t i = 0; i < count_entries(log); i++) {
        write_entry(out, entry_at(log, i));
    }
    fprintf(out, "} ");
}

static void write_disk(FILE *out, const struct disk *disk)
{
    fprintf(out, "disk={base=%llu,%llu,%s snapshot=%llu,%llu,%s,%llu", disk->base.index,
            disk->base.term, disk->members.roles, disk->snapshot.index, disk->snapshot.term,
            disk->snapshot_members.roles, disk->snapshot_members_index);
    for (size_t i = 0; i < disk->n_entries; i++) {
        write_entry(out, &disk->entries[i]);
    }
    fprintf(out, "}");
}

static void write_candidate(FILE *out, const struct raft *raft)
{
    fprintf(out, "disrupt_leader=%d in_pre_vote=%d votes=", raft->candidate_state.disrupt_leader,
            raft->candidate_state.in_pre_vote);
    for (unsigned i = 0, voter = 0; i < raft->configuration.n; i++) {
        if (raft->configuration.servers[i].role == RAFT_VOTER) {
            fprintf(out, "%d", raft->candidate_state.votes[voter++]);
        }
    }
    fprintf(out, " ");
}

/* Of a leader's own progress, the library changes only the match index. */
static void write_leader(FILE *out, const struct server *server)
{
    for (unsigned i = 0; i < server->raft.configuration.n; i++) {
        const struct raft_progress *progress = &server->raft.leader_state.progress[i];
        fprintf(out, "progress={state=%d next=%llu match=%llu snapshot=%llu due=%d received=%d} ",
                progress->state, progress->next_index, progress->match_index,
                progress->snapshot_index, server_is_heartbeat_due(server, progress->last_send),
                progress->recent_recv);
    }
    if (server->raft.leader_state.promotee_id != 0) {
        fprintf(out, "promotee=%llu,%llu ", server->raft.leader_state.promotee_id,
                server->raft.leader_state.round_index);
    }
}

/* These are omitted: what does not change after the start (the server's number, the timeouts, the
 * options); the start of the election timer, which is always now (see io.h); and the clients'
 * requests that a leader has not answered, which influence only the answers. */
json_t *fingerprint(const struct server *server)
{
    const struct raft *raft = &server->raft;
    char *text;
    size_t length;
    FILE *out = open_memstream(&text, &length);
    fprintf(out, "state=%d term=%llu vote=%llu commit=%llu applied=%llu stored=%llu ", raft->state,
            raft->current_term, raft->voted_for, raft->commit_index, raft->last_applied,
            raft->last_stored);
    fprintf(out, "configuration=%llu,%llu,%s ", raft->configuration_index,
            raft->configuration_uncommitted_index, members_of(&raft->configuration).roles);
    write_log(out, &raft->log);
    if (raft->state == RAFT_FOLLOWER) {
        fprintf(out, "leader=%llu ", raft->follower_state.current_leader.id);
    } else if (raft->state == RAFT_CANDIDATE) {
        write_candidate(out, raft);
    } else if (raft->state == RAFT_LEADER) {
        write_leader(out, server);
    }
    if (raft->transfer != nullptr) { /* it outlasts the leadership */
        fprintf(out, "transfer=%llu,%d ", raft->transfer->id, raft->transfer->send.data != nullptr);
    }
    fprintf(out, "stored=%llu,%llu ", server->term, server->voted_for);
    write_disk(out, &server->durable);
    for (size_t i = 0; i < server->n_writes; i++) {
        write_disk(out, &server->writes[i].result);
        fprintf(out, "commit=%llu ", server->writes[i].leader_commit);
    }
    fclose(out);
    json_t *string = json_stringn(text, length);
    free(text);
    return string;
}
