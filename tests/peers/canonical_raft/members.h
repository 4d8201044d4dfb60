/* Configurations. A stand-by is a learner. A spare gets neither log nor vote, so it is no member. */
#ifndef MEMBERS_H
#define MEMBERS_H

#include <jansson.h>
#include <raft.h>

#define MAX_SERVERS 15

/* A configuration as a value: for each server's number, a letter for its role, or a space. */
struct members {
    char roles[MAX_SERVERS + 2];
};

/* Whether the adapter declares changes. Otherwise entries and states do not name members. */
extern bool members_change;

struct members no_members();
void set_role(struct members *members, raft_id id, int role);

struct members members_of(const struct raft_configuration *configuration);
struct raft_configuration configuration_of(struct members members);

/* The configuration in an entry of the type RAFT_CHANGE. */
struct members members_in(const struct raft_entry *entry);

/* Clear the padding of such an entry, which the library leaves uninitialised. */
void clear_padding(const struct raft_entry *entry);

/* As the protocol has it. */
json_t *encode_members(struct members members);

/* Ask for `wanted` if it differs in one server. An error only means that the change is refused. */
int request_change(struct raft *raft, struct raft_change *request, json_t *wanted);

#endif
