#include "options.h"

#include <stdio.h>
#include <string.h>

const char *read_options(struct cluster_options *chosen, json_t *options)
{
    const char *name;
    json_t *value;
    bool all = json_object_size(options) == 0, basic;
    *chosen = (struct cluster_options){.pre_vote = all,
                                       .async_disk = all,
                                       .check_quorum = all,
                                       .transfer = all,
                                       .snapshot_threshold = all ? 2 : 0};
    members_change = all;
    json_object_foreach(options, name, value) {
        const char *text = json_string_value(value);
        if (strcmp(name, "snapshot_threshold") == 0) {
            if (text == nullptr || strspn(text, "0123456789") != strlen(text) ||
                sscanf(text, "%9u", &chosen->snapshot_threshold) != 1) {
                return "snapshot_threshold is a number";
            }
            continue;
        }
        bool *option = strcmp(name, "pre_vote") == 0       ? &chosen->pre_vote
                       : strcmp(name, "check_quorum") == 0 ? &chosen->check_quorum
                       : strcmp(name, "transfer") == 0     ? &chosen->transfer
                       : strcmp(name, "async_disk") == 0   ? &chosen->async_disk
                       : strcmp(name, "membership") == 0   ? &members_change
                       : strcmp(name, "basic") == 0        ? &basic
                                                           : nullptr;
        if (option == nullptr) {
            return "no such option; there are basic, pre_vote, check_quorum, transfer, "
                   "snapshot_threshold, async_disk, membership";
        }
        if (text == nullptr || (strcmp(text, "true") != 0 && strcmp(text, "false") != 0)) {
            return "an option is true or false";
        }
        *option = strcmp(text, "true") == 0;
    }
    return nullptr;
}

void declare(const struct cluster_options *options, json_t *reply)
{
    json_t *features = json_array(), *reports = json_array();
    if (options->pre_vote) {
        json_array_append_new(features, json_string("pre_vote"));
    }
    if (options->check_quorum) {
        json_array_append_new(features, json_string("sticky"));
        json_array_append_new(reports, json_string("contact_lost"));
        json_array_append_new(features, json_string("check_quorum"));
        json_array_append_new(reports, json_string("quorum_check"));
    }
    if (options->transfer) {
        json_array_append_new(features, json_string("transfer"));
        json_array_append_new(reports, json_string("transfer"));
        json_array_append_new(reports, json_string("transfer_timeout"));
    }
    if (options->snapshot_threshold > 0) {
        json_array_append_new(features, json_string("snapshots"));
        json_array_append_new(reports, json_string("applied"));
    }
    if (options->async_disk) {
        json_array_append_new(reports, json_string("disk"));
    }
    if (members_change) {
        json_array_append_new(features, json_string("single_server_changes"));
        json_array_append_new(reports, json_string("change"));
        json_array_append_new(reports, json_string("members"));
        json_object_set_new(reply, "requires", json_pack("[s]", "unique_ids"));
    }
    json_object_set_new(reply, "features", features);
    json_object_set_new(reply, "reports", reports);
}
