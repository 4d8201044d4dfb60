// A small Raft with a no-op, whose messages are C structs in datagrams, and whose reads go through the log:
//
//     server BUG ID DIR HOST...
//
// BUG is "none", "votes-twice" or "vote-not-stored". adapter.py has the protocol of the clients.
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

enum { BATCH = 8, MOST_CLIENTS = 64, MOST_ENTRIES = 100000, MOST_SERVERS = 8 };
enum Kind { VOTE, VOTE_REPLY, APPEND, APPEND_REPLY };
enum Role { FOLLOWER, CANDIDATE, LEADER };

typedef struct {
  int term;
  char key[28], value[32];
} Entry;

typedef struct {
  int kind, from, term, index, log_term, commit, is_accepted, count;
  Entry entries[BATCH];
} Message;

// A record has 128 bytes, so that none spans two sectors.
typedef struct {
  int term, vote, last, index;
  Entry entry;
  char padding[48];
} Record;

typedef struct {
  int socket, length;
  // The index and the term of the entry for which it waits, and the time at which it gives up.
  int index, term;
  double deadline;
  char line[256];
} Client;

static char *bug, **hosts;
static int id, servers, journal, peer_socket;
static int term, vote, last, commit, role, votes, next[MOST_SERVERS], match[MOST_SERVERS];
static Entry entries[MOST_ENTRIES];
static Client clients[MOST_CLIENTS];
static double timer;

static bool has_bug(const char *name) { return strcmp(bug, name) == 0; }

static int min(int a, int b) { return a < b ? a : b; }

static double now() {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static void reset_timer() {
  unsigned short share = 0;
  getrandom(&share, sizeof share, 0);
  timer = now() + 0.5 + 0.5 * share / 65536;
}

// Stores the state, and the entry at an index unless that is 0.
static void store(int index) {
  Record record = {term, has_bug("vote-not-stored") ? 0 : vote, last, index, entries[index]};
  if (write(journal, &record, sizeof record) != sizeof record || fdatasync(journal)) exit(1);
}

static void recover(const char *dir) {
  char path[512];
  snprintf(path, sizeof path, "%s/journal", dir);
  journal = open(path, O_RDWR | O_CREAT | O_APPEND, 0600);
  off_t whole = 0;
  for (Record record; read(journal, &record, sizeof record) == sizeof record && record.term;) {
    term = record.term;
    vote = record.vote;
    last = record.last;
    entries[record.index] = record.entry;
    whole += sizeof record;
  }
  if (ftruncate(journal, whole) || fsync(journal) || fsync(open(dir, O_RDONLY))) exit(1);
}

static struct sockaddr_in address_of(int server, int port) {
  struct sockaddr_in address = {AF_INET, htons(port)};
  inet_pton(AF_INET, hosts[server - 1], &address.sin_addr);
  return address;
}

static void send_to(int server, Message message) {
  struct sockaddr_in address = address_of(server, 7000);
  message.from = id;
  message.term = term;
  size_t size = sizeof message - (BATCH - message.count) * sizeof(Entry);
  sendto(peer_socket, &message, size, 0, (struct sockaddr *)&address, sizeof address);
}

static void replicate(int peer) {
  int before = next[peer] - 1;
  Message request = {APPEND, .index = before, .log_term = entries[before].term, .commit = commit};
  request.count = min(BATCH, last - before);
  memcpy(request.entries, &entries[before + 1], request.count * sizeof(Entry));
  send_to(peer, request);
}

static void broadcast() {
  for (int peer = 1; peer <= servers; peer++)
    if (peer != id) replicate(peer);
  timer = now() + 0.2;
}

static void append(Entry entry) {
  entries[++last] = entry;
  store(last);
  broadcast();
}

static void stand() {
  term++;
  vote = id;
  role = CANDIDATE;
  votes = 1 << id;
  store(0);
  reset_timer();
  for (int peer = 1; peer <= servers; peer++)
    if (peer != id) send_to(peer, (Message){VOTE, .index = last, .log_term = entries[last].term});
}

static void take_vote_request(Message request) {
  int last_term = entries[last].term;
  bool is_free = !vote || vote == request.from || has_bug("votes-twice");
  bool is_up_to_date =
      request.log_term > last_term || (request.log_term == last_term && request.index >= last);
  Message reply = {VOTE_REPLY, .is_accepted = request.term == term && is_free && is_up_to_date};
  if (reply.is_accepted) {
    vote = request.from;
    store(0);
    reset_timer();
  }
  send_to(request.from, reply);
}

static void take_vote(Message reply) {
  if (reply.term != term || role != CANDIDATE || !reply.is_accepted) return;
  votes |= 1 << reply.from;
  if (2 * __builtin_popcount(votes) <= servers) return;
  role = LEADER;
  for (int peer = 1; peer <= servers; peer++) {
    next[peer] = last + 1;
    match[peer] = 0;
  }
  append((Entry){term});
}

static void take_entries(Message request) {
  // The reply repeats the request's term in log_term.
  Message reply = {APPEND_REPLY, .index = min(request.index - 1, last), .log_term = request.term};
  if (request.term == term) {
    role = FOLLOWER;
    reset_timer();
    reply.is_accepted = request.index <= last && entries[request.index].term == request.log_term;
  }
  if (reply.is_accepted) {
    for (int i = 0, index = request.index + 1; i < request.count; i++, index++) {
      if (index <= last && entries[index].term == request.entries[i].term) continue;
      entries[last = index] = request.entries[i];
      store(index);
    }
    reply.index = request.index + request.count;
    if (min(request.commit, reply.index) > commit) commit = min(request.commit, reply.index);
  }
  send_to(request.from, reply);
}

static void take_acknowledgement(Message reply) {
  if (reply.term != term || reply.log_term != term || role != LEADER) return;
  int peer = reply.from, before = next[peer];
  if (reply.is_accepted && reply.index > match[peer]) match[peer] = reply.index;
  next[peer] = 1 + (reply.is_accepted || reply.index < match[peer] ? match[peer] : min(reply.index, last));
  for (int index = commit + 1; index <= last; index++) {
    int replicas = 1;
    for (int other = 1; other <= servers; other++) replicas += other != id && match[other] >= index;
    if (2 * replicas > servers && entries[index].term == term) commit = index;
  }
  if (next[peer] <= last && next[peer] != before) replicate(peer);
}

static void receive() {
  Message message;
  if (recv(peer_socket, &message, sizeof message, 0) <= 0) return;
  if (message.term > term) {
    if (role == LEADER) reset_timer();
    term = message.term;
    vote = 0;
    role = FOLLOWER;
    store(0);
  }
  void (*handlers[])(Message) = {take_vote_request, take_vote, take_entries, take_acknowledgement};
  handlers[message.kind](message);
}

// Answers with a result, or with an error if that is null, and closes the connection.
static void answer(Client *client, const char *result) {
  dprintf(client->socket, "%s%s\n", result ? "=" : "error", result ? result : "");
  close(client->socket);
  *client = (Client){};
}

static const char *value_of(const char *key, int index) {
  for (; index > 0; index--)
    if (*entries[index].value && strcmp(entries[index].key, key) == 0) return entries[index].value;
  return "";
}

static void read_request(Client *client) {
  int count = read(client->socket, client->line + client->length, sizeof client->line - 1 - client->length);
  if (count <= 0) {
    answer(client, nullptr);
    return;
  }
  client->length += count;
  if (!strchr(client->line, '\n')) return;
  char key[256] = "", value[256] = "";
  if (*client->line == '?') {
    sprintf(value, "%d %s %d", term, (char *[]){"follower", "candidate", "leader"}[role], commit);
    {
      answer(client, value);
      return;
    }
  }
  Entry entry = {term};
  sscanf(client->line, "%s %s", key, value);
  if (role != LEADER || strlen(key) >= sizeof entry.key || strlen(value) >= sizeof entry.value) {
    answer(client, nullptr);
    return;
  }
  strcpy(entry.key, key);
  strcpy(entry.value, value);
  append(entry);
  client->index = last;
  client->term = term;
}

static void accept_client(int listener) {
  int socket = accept(listener, nullptr, nullptr);
  for (Client *client = clients; socket > 0 && client < clients + MOST_CLIENTS; client++) {
    if (client->socket) continue;
    *client = (Client){socket, .deadline = now() + 2};
    return;
  }
  close(socket);
}

static int bound(int kind, int port) {
  struct sockaddr_in address = address_of(id, port);
  int result = socket(AF_INET, kind, 0);
  setsockopt(result, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  if (bind(result, (struct sockaddr *)&address, sizeof address)) exit(1);
  return result;
}

int main(int count, char **arguments) {
  signal(SIGPIPE, SIG_IGN);
  bug = arguments[1];
  id = atoi(arguments[2]);
  hosts = arguments + 4;
  servers = count - 4;
  recover(arguments[3]);
  int listener = bound(SOCK_STREAM, 8000);
  listen(listener, MOST_CLIENTS);
  peer_socket = bound(SOCK_DGRAM, 7000);
  for (reset_timer();;) {
    struct pollfd polled[2 + MOST_CLIENTS] = {{peer_socket, POLLIN}, {listener, POLLIN}};
    for (int i = 0; i < MOST_CLIENTS; i++)
      polled[2 + i] =
          (struct pollfd){clients[i].socket && !clients[i].index ? clients[i].socket : -1, POLLIN};
    double wait = timer - now();
    poll(polled, 2 + MOST_CLIENTS, wait < 0 ? 0 : 1 + 1000 * wait);
    double time = now();
    if (polled[0].revents) receive();
    if (polled[1].revents) accept_client(listener);
    for (int i = 0; i < MOST_CLIENTS; i++) {
      Client *client = &clients[i];
      if (polled[2 + i].revents) read_request(client);
      int index = client->index;
      if (index && index <= commit && entries[index].term == client->term)
        answer(client, value_of(entries[index].key, index));
      else if (client->socket && time > client->deadline)
        answer(client, nullptr);
    }
    if (time >= timer) (role == LEADER ? broadcast : stand)();
  }
}
