"""A small Raft with threads, a lock and blocking calls. A `Node` may have one of the `BUGS`."""

import json
import os
import random
import threading

BUGS = {
    "vote-across-unlock": "the lock is released between the check of the vote and the grant",
    "append-after-unlock": "a command is appended after the lock that saw a leader was released",
    "term-read-by-thread": "a new thread reads the term for its request, without checking the role",
}
HEARTBEAT, TIMEOUT = 0.05, (0.3, 0.6)


class Node:
    """``call(peer, method, **arguments)`` returns the peer's result, or raises an OSError."""

    def __init__(self, name, peers, call, bug=None):
        assert bug is None or bug in BUGS, bug
        self.name, self.peers, self.call, self.bug = name, peers, call, bug
        self.lock = threading.Lock()
        self.role, self.commit, self.timer = "follower", 0, None
        self.term, self.vote, self.log = 0, None, []
        if os.path.exists("state.json"):
            with open("state.json") as file:
                self.term, self.vote, self.log = json.load(file)

    def start(self):
        with self.lock:
            self.set_timer()

    def store(self):
        with open("state.new", "w") as file:
            json.dump([self.term, self.vote, self.log], file)
            file.flush()
            os.fsync(file.fileno())
        os.replace("state.new", "state.json")

    def set_timer(self):
        if self.timer:
            self.timer.cancel()
        delay = HEARTBEAT if self.role == "leader" else random.uniform(*TIMEOUT)  # noqa: S311
        self.timer = threading.Timer(delay, self.on_timer)
        self.timer.start()

    def on_timer(self):
        with self.lock:
            if threading.current_thread() is not self.timer:
                return
            if self.role == "leader":
                self.broadcast(self.replicate)
            else:
                self.term += 1
                self.role, self.vote, self.votes = "candidate", self.name, {self.name}
                self.store()
                self.broadcast(self.ask)
                self.count_votes()
            self.set_timer()

    def broadcast(self, function):
        for peer in self.peers:
            threading.Thread(target=function, args=(peer, self.term), daemon=True).start()

    def exchange(self, peer, method, **arguments):
        try:
            reply = self.call(peer, method, **arguments)
        except OSError:
            return None
        with self.lock:
            self.see(reply["term"])
        return reply

    def see(self, term):
        if term > self.term:
            leads = self.role == "leader"
            self.term, self.vote, self.role = term, None, "follower"
            self.store()
            if leads:
                self.set_timer()

    def term_at(self, index):
        return self.log[index - 1]["term"] if index else 0

    # --- elections -------------------------------------------------------------------------------

    def ask(self, peer, term):
        with self.lock:
            if (self.term, self.role) != (term, "candidate"):
                return
            last = {"last_log_index": len(self.log), "last_log_term": self.term_at(len(self.log))}
        reply = self.exchange(peer, "request_vote", term=term, candidate=self.name, **last)
        with self.lock:
            if reply and reply["granted"] and (self.term, self.role) == (term, "candidate"):
                self.votes.add(peer)
                self.count_votes()

    def count_votes(self):
        if 2 * len(self.votes) > len(self.peers) + 1:
            self.role, self.match = "leader", dict.fromkeys(self.peers, 0)
            self.next = dict.fromkeys(self.peers, len(self.log) + 1)
            self.broadcast(self.replicate)
            self.set_timer()

    def request_vote(self, term, candidate, last_log_index, last_log_term):
        with self.lock:
            self.see(term)
            own = self.term_at(len(self.log)), len(self.log)
            is_free = term == self.term and self.vote in (None, candidate)
            grants = is_free and (last_log_term, last_log_index) >= own
            if self.bug != "vote-across-unlock":
                return self.answer(candidate, grants)
        with self.lock:
            return self.answer(candidate, grants and term == self.term)

    def answer(self, candidate, grants):
        if grants:
            self.vote = candidate
            self.store()
            self.set_timer()
        return {"term": self.term, "granted": grants}

    # --- replication -----------------------------------------------------------------------------

    def submit(self, command):
        with self.lock:
            if self.role != "leader":
                return
            if self.bug != "append-after-unlock":
                self.append(command)
                return
        with self.lock:
            self.append(command)

    def append(self, command):
        self.log.append({"term": self.term, "command": command})
        self.store()
        self.count_acknowledgements()

    def replicate(self, peer, term):
        with self.lock:
            if self.bug == "term-read-by-thread":
                term = self.term
            elif (self.term, self.role) != (term, "leader"):
                return
            index = min(self.next[peer] - 1, len(self.log))
            request = {"prev_log_index": index, "prev_log_term": self.term_at(index)}
            request |= {"entries": self.log[index:], "leader_commit": self.commit}
        reply = self.exchange(peer, "append_entries", term=term, **request)
        with self.lock:
            if reply and (self.term, self.role) == (term, "leader"):
                if reply["success"]:
                    self.match[peer] = max(self.match[peer], index + len(request["entries"]))
                self.next[peer] = max(self.match[peer] + 1, index * (not reply["success"]))
                self.count_acknowledgements()

    def count_acknowledgements(self):
        if self.role == "leader":
            held = sorted([len(self.log), *self.match.values()])[len(self.peers) // 2]
            if self.term_at(held) == self.term:
                self.commit = max(self.commit, held)

    def append_entries(self, term, prev_log_index, prev_log_term, entries, leader_commit):
        with self.lock:
            self.see(term)
            if term < self.term:
                return {"term": self.term, "success": False}
            self.role, index = "follower", prev_log_index
            self.set_timer()
            if index > len(self.log) or self.term_at(index) != prev_log_term:
                return {"term": term, "success": False}
            for entry in entries:
                index += 1
                if index > len(self.log) or self.term_at(index) != entry["term"]:
                    self.log[index - 1 :] = [entry]
                    self.store()
            self.commit = max(self.commit, min(leader_commit, index))
            return {"term": term, "success": True}
