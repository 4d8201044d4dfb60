/* A key-value store on Canonical's libraft: server ID DIR SNAPSHOT-THRESHOLD ADDRESS...
 * Clients speak the protocol of line_protocol.py. Reads go through the log. */

#include <raft.h>
#include <raft/uv.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { KEYS = 256, LONGEST_LINE = 2 << 20, ELECTION_TIMEOUT = 250, HEARTBEAT_INTERVAL = 100 };

struct client {
    uv_tcp_t socket;
    struct raft_apply request;
    size_t length;
    char *line;
};

static struct raft raft;
static char *lines[KEYS]; /* the last "KEY VALUE" of each key */

static char **slot_of(const char *line)
{
    size_t length = strcspn(line, " ");
    char **slot = lines;
    while (*slot && !(strncmp(*slot, line, length) == 0 && (*slot)[length] == ' ')) slot++;
    return slot;
}

static char *execute(const char *line)
{
    char **slot = slot_of(line);
    if (strchr(line, ' ')) {
        free(*slot);
        *slot = strdup(line);
    }
    return *slot ? strchr(*slot, ' ') + 1 : "";
}

static int apply(struct raft_fsm *fsm, const struct raft_buffer *entry, void **result)
{
    *result = execute(entry->base);
    return 0;
}

/* libraft needs multiples of eight bytes. Zeros end the text. */
static struct raft_buffer buffer_for(size_t length)
{
    size_t size = (length + 8) / 8 * 8;
    return (struct raft_buffer){raft_calloc(1, size), size};
}

static int snapshot(struct raft_fsm *fsm, struct raft_buffer *buffers[], unsigned *count)
{
    size_t length = 0;
    for (char **slot = lines; *slot; slot++) length += strlen(*slot) + 1;
    *count = 1;
    *buffers = raft_malloc(sizeof **buffers);
    **buffers = buffer_for(length);
    char *end = (*buffers)->base;
    for (char **slot = lines; *slot; slot++) end = stpcpy(end, *slot) + 1;
    return 0;
}

static int restore(struct raft_fsm *fsm, struct raft_buffer *buffer)
{
    for (char **slot = lines; *slot; *slot++ = NULL) free(*slot);
    for (char *line = buffer->base; *line; line += strlen(line) + 1) execute(line);
    raft_free(buffer->base);
    return 0;
}

static void written(uv_write_t *request, int status) { free(request); }

static void answer(struct client *client, const char *prefix, const char *text)
{
    uv_write_t *request = malloc(sizeof *request + strlen(prefix) + strlen(text) + 2);
    char *line = (char *)(request + 1);
    uv_buf_t buffer = uv_buf_init(line, sprintf(line, "%s%s\n", prefix, text));
    if (uv_write(request, (uv_stream_t *)&client->socket, &buffer, 1, written)) free(request);
}

static void applied(struct raft_apply *request, int status, void *result)
{
    answer(request->data, status ? "" : "=", status ? raft_strerror(status) : result);
}

static void allocate(uv_handle_t *socket, size_t suggested, uv_buf_t *buffer)
{
    struct client *client = (struct client *)socket;
    *buffer = uv_buf_init(client->line + client->length, LONGEST_LINE - client->length);
}

static void received(uv_stream_t *socket, ssize_t count, const uv_buf_t *buffer)
{
    static const char *roles[] = {"other", "follower", "candidate", "leader"};
    struct client *client = (struct client *)socket;
    if (count < 0) { /* an open request may still need the client, so it is not freed */
        uv_close((uv_handle_t *)socket, NULL);
        free(client->line);
        return;
    }
    client->length += count;
    if (count == 0 || client->line[client->length - 1] != '\n') return;
    size_t length = client->length - 1;
    client->length = 0;
    if (client->line[0] == '?') {
        char state[80];
        sprintf(state, "%llu %s %llu", raft.current_term, roles[raft_state(&raft)], raft.commit_index);
        answer(client, "=", state);
        return;
    }
    struct raft_buffer entry = buffer_for(length);
    memcpy(entry.base, client->line, length);
    client->request.data = client;
    int status = raft_apply(&raft, &client->request, &entry, 1, applied);
    if (status) {
        raft_free(entry.base);
        answer(client, "", raft_strerror(status));
    }
}

static void connected(uv_stream_t *listener, int status)
{
    struct client *client = calloc(1, sizeof *client);
    client->line = malloc(LONGEST_LINE);
    uv_tcp_init(listener->loop, &client->socket);
    uv_accept(listener, (uv_stream_t *)&client->socket);
    uv_read_start((uv_stream_t *)&client->socket, allocate, received);
}

int main(int count, char *words[])
{
    static struct raft_uv_transport transport;
    static struct raft_io io;
    static struct raft_fsm fsm = {.version = 1, .apply = apply, .snapshot = snapshot, .restore = restore};
    struct raft_configuration members;
    struct sockaddr_in address;
    uv_tcp_t listener;
    uv_loop_t *loop = uv_default_loop();
    int id = atoi(words[1]), threshold = atoi(words[3]);
    char **addresses = words + 3; /* by their ids */

    signal(SIGPIPE, SIG_IGN);
    srand(id * uv_hrtime() + getpid());
    raft_uv_tcp_init(&transport, loop);
    raft_uv_init(&io, loop, words[2], &transport);
    raft_uv_set_segment_size(&io, 64 << 10);
    raft_uv_set_connect_retry_delay(&io, HEARTBEAT_INTERVAL);
    if (raft_init(&raft, &io, &fsm, id, addresses[id])) goto failed;
    raft_configuration_init(&members);
    for (int member = 1; member < count - 3; member++) raft_configuration_add(&members, member, addresses[member], RAFT_VOTER);
    int status = raft_bootstrap(&raft, &members);
    if (status && status != RAFT_CANTBOOTSTRAP) goto failed;
    raft_set_election_timeout(&raft, ELECTION_TIMEOUT);
    raft_set_heartbeat_timeout(&raft, HEARTBEAT_INTERVAL);
    raft_set_install_snapshot_timeout(&raft, 8 * ELECTION_TIMEOUT);
    raft_set_snapshot_threshold(&raft, threshold);
    raft_set_snapshot_trailing(&raft, threshold);
    if (raft_start(&raft)) goto failed;
    uv_ip4_addr("0.0.0.0", 8000, &address);
    uv_tcp_init(loop, &listener);
    uv_tcp_bind(&listener, (struct sockaddr *)&address, 0);
    uv_listen((uv_stream_t *)&listener, 128, connected);
    return uv_run(loop, UV_RUN_DEFAULT);
failed:
    fprintf(stderr, "cannot start: %s\n", raft_errmsg(&raft));
    return 1;
}
