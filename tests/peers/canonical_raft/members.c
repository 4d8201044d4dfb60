#include "members.h"

#include "server.h"

#include <stdlib.h>
#include <string.h>

static const char LETTERS[] = {[RAFT_STANDBY] = 'l', [RAFT_VOTER] = 'v', [RAFT_SPARE] = 's', 0};

bool members_change;

struct members no_members()
{
    struct members members = {0};
    memset(members.roles, ' ', MAX_SERVERS + 1);
    return members;
}

void set_role(struct members *members, raft_id id, int role)
{
    members->roles[id] = LETTERS[role];
}

/* -1 if the configuration lacks the server. */
static int role_of(struct members members, raft_id id)
{
    const char *letter = strchr(LETTERS, members.roles[id]);
    return letter == nullptr ? -1 : (int)(letter - LETTERS);
}

struct members members_of(const struct raft_configuration *configuration)
{
    struct members members = no_members();
    for (unsigned i = 0; i < configuration->n; i++) {
        set_role(&members, configuration->servers[i].id, configuration->servers[i].role);
    }
    return members;
}

struct raft_configuration configuration_of(struct members members)
{
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    for (raft_id id = 1; id <= MAX_SERVERS; id++) {
        char address[ADDRESS_SIZE];
        int role = role_of(members, id);
        if (role >= 0 && raft_configuration_add(&configuration, id, address_of(id, address), role)) {
            abort();
        }
    }
    return configuration;
}

/* The library does not export its decoder. After a version and a count, each server has a number,
 * an address and a role. Numbers have eight bytes, the lowest first. */
struct members members_in(const struct raft_entry *entry)
{
    struct members members = no_members();
    const char *data = entry->buf.base, *next = data + 1 + 8;
    for (int i = 0; i < data[1]; i++) {
        const char *role = strchr(next + 8, '\0') + 1;
        set_role(&members, (raft_id)next[0], *role);
        next = role + 1;
    }
    return members;
}

void clear_padding(const struct raft_entry *entry)
{
    char *data = entry->buf.base, *next = data + 1 + 8;
    for (int i = 0; i < data[1]; i++) {
        next = strchr(next + 8, '\0') + 2;
    }
    memset(next, 0, entry->buf.len - (size_t)(next - data));
}

static json_t *servers_with(struct members members, int role)
{
    json_t *servers = json_array();
    for (raft_id id = 1; id <= MAX_SERVERS; id++) {
        if (role_of(members, id) == role) {
            json_array_append_new(servers, json_integer((json_int_t)id));
        }
    }
    return servers;
}

json_t *encode_members(struct members members)
{
    return json_pack("{s:o, s:o}", "voters", servers_with(members, RAFT_VOTER), "learners",
                     servers_with(members, RAFT_STANDBY));
}

static bool is_listed(json_t *members, const char *list, raft_id id)
{
    json_t *servers = json_object_get(members, list);
    for (size_t i = 0; i < json_array_size(servers); i++) {
        if ((raft_id)json_integer_value(json_array_get(servers, i)) == id) {
            return true;
        }
    }
    return false;
}

/* The servers that may join are spares from the start, since `raft_add` can only add a spare. */
int request_change(struct raft *raft, struct raft_change *request, json_t *wanted)
{
    struct members current = members_of(&raft->configuration);
    raft_id changed = 0;
    int differences = 0, new_role = RAFT_SPARE;
    for (raft_id id = 1; id <= MAX_SERVERS; id++) {
        int role = is_listed(wanted, "voters", id)     ? RAFT_VOTER
                   : is_listed(wanted, "learners", id) ? RAFT_STANDBY
                                                       : RAFT_SPARE;
        if (role != (role_of(current, id) < 0 ? RAFT_SPARE : role_of(current, id))) {
            differences++;
            changed = id;
            new_role = role;
        }
    }
    if (differences != 1 || json_array_size(json_object_get(wanted, "outgoing")) > 0) {
        return RAFT_INVALID;
    }
    return new_role == RAFT_SPARE ? raft_remove(raft, request, changed, nullptr)
                                  : raft_assign(raft, request, changed, new_role, nullptr);
}
