"""A small asyncio Raft with odd habits: ``--option habits=a,b``. Those in `BUGS` are not legal."""

import asyncio
import copy
import random
import time

from raft_ref.aio import AsyncioServer, State, serve

LEGAL = {
    "stores-before-sending": "stores only when a message is about to leave",
    "leader-stores-late": "a leader stores its entries only before it counts them",
    "followers-commit-alone": "a leader commits what all peers hold, before it stores that",
    "counted-sentinel": "entry 1 has term 0, and the commit index begins at 0",
    "committed-first-entry": "every server begins in term 1, with a committed entry of that term",
    "commit-begins-as-none": "the commit index is None until the first commit",
    "stores-commit-index": "the commit index survives a crash",
    "loser-clears-its-vote": "on a request of the leader of its term",
    "gives-up-its-candidacy": "a candidate that a majority refuses becomes a follower",
    "votes-for-the-leader": "a follower without a vote records the leader",
    "votes-for-itself-at-start": "so that it cannot vote in the term of its crash",
    "silent-refusals": "a refused vote and an outdated request get no answer",
    "acknowledges-whole-log": "if its last entry is of the leader's term",
    "commits-whole-log": "up to leaderCommit, if its last entry is of the leader's term",
    "drops-a-mismatch": "a follower deletes the entry at prevLogIndex if its term differs",
    "own-terms": "each server campaigns only in terms that no other server uses",
    "sticky": "a server ignores vote requests while it hears from a leader",
    "noop": "a new leader appends an entry",
    "commits-on-heartbeat": "a leader counts acknowledgements only when its timer fires",
    "asks-again": "a candidate repeats its requests",
    "term-not-stored-for-refusal": "a refusal carries a term that is not stored",
}
BUGS = {
    "grant-not-stored": "a vote is granted before it is stored",
    "ack-not-stored": "entries are acknowledged before they are stored",
    "commit-not-stored": "with leader-stores-late, a leader counts entries that it has not stored",
    "commit-beyond-the-log": "a leader commits one entry too many",
    "vote-keeps-the-timer": "a granted vote does not reset the election timer",
    "keeps-its-vote": "a server keeps its vote into a new term, and refuses",
}


class OddRaft(AsyncioServer):
    def has(self, habit):
        assert habit in LEGAL | BUGS, habit
        return habit in self.options.get("habits", "").split(",")

    async def start(self):
        begins, stored = int(self.has("committed-first-entry")), copy.deepcopy(self.disk)
        first = [{"term": begins, "command": None}] * (begins or self.has("counted-sentinel"))
        self.term, self.vote = stored.get("vote", (begins, None))
        self.log, self.commit = stored.get("log", first), stored.get("commit") or begins
        if self.has("votes-for-itself-at-start") and self.term:
            self.vote = self.vote or self.id
        self.role, self.heard = "follower", 0
        self.reset_timer()
        while True:
            await asyncio.sleep(0.05)
            self.tick()

    def state(self):
        commit = self.commit or (None if self.has("commit-begins-as-none") else 0)
        return State(self.term, self.vote, self.role, self.log, commit)

    async def propose(self, command):
        if self.role == "leader":
            self.log.append({"term": self.term, "command": command})
            self.changed()

    async def handle(self, method, peer, message):
        if method == "request_vote" and self.has("sticky") and time.monotonic() < self.heard + 0.2:
            return
        if message["term"] > self.term:
            self.term, self.role = message["term"], "follower"
            self.vote = self.vote if self.has("keeps-its-vote") else None
        if message["term"] == self.term:
            getattr(self, f"on_{method}")(peer, **message)
        elif not method.endswith("reply") and not self.has("silent-refusals"):
            self.post(peer, f"{method}_reply", success=False)
        self.changed()

    # --- storing and sending ---------------------------------------------------------------------

    def store(self, *, with_log=True):
        self.disk["vote"] = self.term, self.vote
        if with_log:
            self.disk["log"] = copy.deepcopy(self.log)
            self.disk["commit"] = self.commit * self.has("stores-commit-index")

    def changed(self):
        if not self.has("stores-before-sending"):
            self.store(with_log=not self.delays_log())

    def delays_log(self):
        return self.role == "leader" and self.has("leader-stores-late")

    def post(self, peer, method, **fields):
        bug = {
            ("request_vote_reply", False): "term-not-stored-for-refusal",
            ("request_vote_reply", True): "grant-not-stored",
            ("append_entries_reply", True): "ack-not-stored",
        }.get((method, fields.get("success")))
        if not (bug and self.has(bug)):
            self.store(with_log=not self.delays_log())
        self.send(peer, method, self.id, {"term": self.term, **fields})

    # --- elections -------------------------------------------------------------------------------

    def reset_timer(self):
        self.deadline = time.monotonic() + random.uniform(0.3, 0.6)  # noqa: S311 - no secret

    def tick(self):
        if self.role == "leader":
            self.reset_timer()
            self.count_acknowledgements()
            for peer in self.peers:
                self.replicate(peer)
        elif time.monotonic() > self.deadline:
            self.term += 1
            while self.has("own-terms") and self.term % len(self.servers) != self.id - 1:
                self.term += 1
            self.vote, self.role, self.answers = self.id, "candidate", {self.id: True}
            self.reset_timer()
            self.ask()
            self.count_votes()
            self.changed()
        elif self.role == "candidate" and self.has("asks-again"):
            self.ask()

    def ask(self):
        last = {"last_log_index": len(self.log), "last_log_term": self.term_at(len(self.log))}
        for peer in sorted({*self.peers} - {*self.answers}):
            self.post(peer, "request_vote", **last)

    def on_request_vote(self, peer, term, last_log_index, last_log_term):
        is_current = (last_log_term, last_log_index) >= (self.term_at(len(self.log)), len(self.log))
        is_free = self.vote is None or (self.vote == peer and not self.has("keeps-its-vote"))
        if grants := is_current and is_free:
            self.vote = peer
            if not self.has("vote-keeps-the-timer"):
                self.reset_timer()
        if grants or not self.has("silent-refusals"):
            self.post(peer, "request_vote_reply", success=grants)

    def on_request_vote_reply(self, peer, term, success):
        if self.role == "candidate":
            self.answers[peer] = self.answers.get(peer) or success
            self.count_votes()

    def count_votes(self):
        if self.is_majority(self.answers.values()):
            self.role, self.match = "leader", dict.fromkeys(self.peers, 0)
            self.next = dict.fromkeys(self.peers, len(self.log) + 1)
            self.log += [{"term": self.term, "command": None}] * self.has("noop")
        is_defeated = self.is_majority(not each for each in self.answers.values())
        if is_defeated and self.has("gives-up-its-candidacy"):
            self.role = "follower"

    def is_majority(self, flags):
        return 2 * sum(flags) > len(self.servers)

    # --- replication -----------------------------------------------------------------------------

    def term_at(self, index):
        return self.log[index - 1]["term"] if index else 0

    def replicate(self, peer):
        index = self.next[peer] - 1
        previous = {"prev_log_index": index, "prev_log_term": self.term_at(index)}
        entries = self.log[index:]
        self.post(peer, "append_entries", **previous, entries=entries, leader_commit=self.commit)

    def on_append_entries(self, peer, term, prev_log_index, prev_log_term, entries, leader_commit):
        self.follow(peer)
        index = prev_log_index
        if index > len(self.log) or self.term_at(index) != prev_log_term:
            if self.has("drops-a-mismatch") and index <= len(self.log):
                del self.log[index - 1 :]
            self.post(peer, "append_entries_reply", success=False)
            return
        for entry in entries:
            index += 1
            if index > len(self.log) or self.term_at(index) != entry["term"]:
                self.log[index - 1 :] = [entry]
        matching = len(self.log) if self.term_at(len(self.log)) == term else index
        known = matching if self.has("commits-whole-log") else index
        self.commit = max(self.commit, min(leader_commit, known))
        match = matching if self.has("acknowledges-whole-log") else index
        self.post(peer, "append_entries_reply", success=True, match_index=match)

    def follow(self, leader):
        if self.role == "candidate" and self.has("loser-clears-its-vote"):
            self.vote = None
        if self.has("votes-for-the-leader"):
            self.vote = self.vote or leader
        self.role, self.heard = "follower", time.monotonic()
        self.reset_timer()

    def on_append_entries_reply(self, peer, term, success, match_index=0):
        if self.role == "leader":
            self.match[peer] = max(self.match[peer], match_index)
            self.next[peer] = max(self.match[peer] + 1, self.next[peer] - 1)
            if not self.has("commits-on-heartbeat"):
                self.count_acknowledgements()

    def count_acknowledgements(self):
        for index in range(self.commit + 1, len(self.log) + 1):
            holders = [match >= index for match in self.match.values()]
            needs_own = not (self.has("followers-commit-alone") and self.delays_log())
            if self.term_at(index) == self.term and self.is_majority([*holders, needs_own]):
                if needs_own and not self.has("commit-not-stored"):
                    self.store()
                self.commit = index + self.has("commit-beyond-the-log")


if __name__ == "__main__":
    serve(OddRaft)
