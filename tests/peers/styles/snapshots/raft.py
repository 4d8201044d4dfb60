"""Raft with log compaction, ported from a 6.824 lab solution.

log[0] stands for the last entry of the snapshot, so entry i is log[i - base].
"""

import json
import time

FOLLOWER, CANDIDATE, LEADER = range(3)


def dprint(fmt, *args):
    if Raft.debug:
        print(f"{time.monotonic():.3f} " + fmt % args)


class Persister:
    def __init__(self):
        self.raft_state = None
        self.snapshot = None

    def save(self, raft_state, snapshot):
        self.raft_state = raft_state
        self.snapshot = snapshot


class KVStore:
    def __init__(self):
        self.data = {}

    def apply(self, command):
        key, _, value = command.partition("=")
        self.data[key] = value

    def dump(self):
        return json.dumps(self.data, sort_keys=True)

    def load(self, blob):
        self.data = json.loads(blob)


class Raft:
    debug = False

    def __init__(self, me, n_peers, persister, network, apply_ch):
        self.me = me  # 0 .. n_peers - 1
        self.n = n_peers
        self.persister = persister
        self.network = network
        self.apply_ch = apply_ch
        self.kv = KVStore()

        self.current_term = 0
        self.voted_for = -1
        self.base = 0
        self.log = [{"term": 0, "command": None}]
        self.snapshot = self.kv.dump()
        self.read_persist()

        self.state = FOLLOWER
        self.commit_index = self.base
        self.last_applied = self.base
        self.got_vote = [False] * n_peers
        self.next_index = [0] * n_peers
        self.match_index = [0] * n_peers

    def persist(self):
        state = [self.current_term, self.voted_for, self.base, self.log]
        self.persister.save(json.dumps(state), self.snapshot)

    def read_persist(self):
        if self.persister.raft_state is None:
            return
        self.current_term, self.voted_for, self.base, self.log = json.loads(
            self.persister.raft_state
        )
        self.snapshot = self.persister.snapshot
        self.kv.load(self.snapshot)

    def last_index(self):
        return self.base + len(self.log) - 1

    def term_at(self, index):
        return self.log[index - self.base]["term"]

    def call(self, peer, method, **args):
        self.network.send(peer, method, dict(args, term=self.current_term))

    def dispatch(self, peer, method, args):
        if args["term"] > self.current_term:
            dprint("S%d sees term %d", self.me, args["term"])
            self.current_term, self.voted_for, self.state = args["term"], -1, FOLLOWER
            self.persist()
        getattr(self, method)(peer, **args)

    # elections

    def start_election(self):
        if self.state == LEADER:
            return
        self.state = CANDIDATE
        self.current_term += 1
        self.voted_for = self.me
        self.persist()
        self.got_vote = [False] * self.n
        for peer in range(self.n):
            if peer != self.me:
                self.call(
                    peer,
                    "request_vote",
                    last_log_index=self.last_index(),
                    last_log_term=self.log[-1]["term"],
                )
        self.request_vote_reply(self.me, self.current_term, True)

    def request_vote(self, peer, term, last_log_index, last_log_term):
        my_term = self.log[-1]["term"]
        stale_log = last_log_term < my_term or (
            last_log_term == my_term and last_log_index < self.last_index()
        )
        if term < self.current_term or self.voted_for not in (-1, peer) or stale_log:
            self.call(peer, "request_vote_reply", vote_granted=False)
            return
        self.voted_for = peer
        self.persist()
        self.call(peer, "request_vote_reply", vote_granted=True)

    def request_vote_reply(self, peer, term, vote_granted):
        if self.state != CANDIDATE or term != self.current_term or not vote_granted:
            return
        self.got_vote[peer] = True
        if sum(self.got_vote) > self.n // 2:
            dprint("S%d leads term %d", self.me, term)
            self.state = LEADER
            self.next_index = [self.last_index() + 1] * self.n
            self.match_index = [0] * self.n
            self.broadcast()

    # replication

    def start(self, command):
        if self.state != LEADER:
            return -1, self.current_term, False
        self.log.append({"term": self.current_term, "command": command})
        self.persist()
        self.update_commit_index()
        self.broadcast()
        return self.last_index(), self.current_term, True

    def broadcast(self):
        if self.state == LEADER:
            for peer in range(self.n):
                if peer != self.me:
                    self.sync_peer(peer)

    def sync_peer(self, peer):
        prev = self.next_index[peer] - 1
        if prev < self.base:
            self.call(
                peer,
                "install_snapshot",
                last_included_index=self.base,
                last_included_term=self.log[0]["term"],
                data=self.snapshot,
            )
        else:
            self.call(
                peer,
                "append_entries",
                prev_log_index=prev,
                prev_log_term=self.term_at(prev),
                entries=self.log[prev - self.base + 1 :],
                leader_commit=self.commit_index,
            )

    def refuse(self, peer, x_index, x_term=-1):
        self.call(
            peer,
            "append_entries_reply",
            success=False,
            match_index=0,
            x_index=x_index,
            x_term=x_term,
        )

    def append_entries(self, peer, term, prev_log_index, prev_log_term, entries, leader_commit):
        if term < self.current_term:
            return self.refuse(peer, self.last_index() + 1)
        self.state = FOLLOWER
        if prev_log_index > self.last_index():
            return self.refuse(peer, self.last_index() + 1)
        if prev_log_index >= self.base and self.term_at(prev_log_index) != prev_log_term:
            x_term = self.term_at(prev_log_index)
            for i in range(self.base + 1, prev_log_index + 1):
                if self.term_at(i) == x_term:
                    return self.refuse(peer, i, x_term)
            return self.refuse(peer, self.base + 1)

        index = prev_log_index
        for entry in entries:
            index += 1
            if index <= self.base:
                continue  # already in the snapshot
            if index <= self.last_index():
                if self.term_at(index) == entry["term"]:
                    continue
                self.log = self.log[: index - self.base]
            self.log.append(entry)
        self.persist()

        if min(leader_commit, index) > self.commit_index:
            self.commit_index = min(leader_commit, index)
            self.applier()
        self.call(peer, "append_entries_reply", success=True, match_index=index)
        return None

    def append_entries_reply(self, peer, term, success, match_index, x_index=0, x_term=-1):
        if self.state != LEADER or term != self.current_term:
            return
        if success:
            if match_index > self.match_index[peer]:
                self.match_index[peer] = match_index
                self.next_index[peer] = match_index + 1
                self.update_commit_index()
            return
        next_index = x_index
        if x_term != -1:
            i = self.last_index()
            while i > self.base and self.term_at(i) > x_term:
                i -= 1
            if self.term_at(i) == x_term:
                next_index = i + 1
        next_index = max(next_index, self.match_index[peer] + 1)
        if next_index < self.next_index[peer]:
            self.next_index[peer] = next_index
            self.sync_peer(peer)

    def update_commit_index(self):
        n = self.last_index()
        while n > self.commit_index and self.term_at(n) == self.current_term:
            count = sum(
                1 for peer in range(self.n) if peer == self.me or self.match_index[peer] >= n
            )
            if count > self.n // 2:
                self.commit_index = n
                self.applier()
                break
            n -= 1

    def applier(self):
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            entry = self.log[self.last_applied - self.base]
            self.kv.apply(entry["command"])
            self.apply_ch.append({"snapshot": False, "index": self.last_applied, **entry})

    # snapshots

    def take_snapshot(self):
        if self.last_applied > self.base:
            self.snapshot = self.kv.dump()
            self.trim(self.last_applied, self.term_at(self.last_applied))

    def trim(self, index, term):
        rest = []
        if index <= self.last_index() and self.term_at(index) == term:
            rest = self.log[index - self.base + 1 :]
        self.log = [{"term": term, "command": None}, *rest]
        self.base = index
        self.persist()

    def install_snapshot(self, peer, term, last_included_index, last_included_term, data):
        if term < self.current_term:
            return self.refuse(peer, self.last_index() + 1)
        self.state = FOLLOWER
        if last_included_index > self.commit_index:
            self.snapshot = data
            self.trim(last_included_index, last_included_term)
            self.kv.load(data)
            self.commit_index = self.last_applied = last_included_index
            self.apply_ch.append(
                {"snapshot": True, "index": last_included_index, "term": last_included_term}
            )
        self.call(peer, "append_entries_reply", success=True, match_index=last_included_index)
        return None
