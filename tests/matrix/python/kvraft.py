"""A key-value store on Raft, with the bugs and the styles of ``tests/matrix/cells.py``.

A `Node` has no clock and no socket. Its host calls it for each timeout, message and request, and
gives it a function that sends a message. Messages are dicts, and a command is ``[key, value]``.
"""

from dataclasses import dataclass
from typing import NamedTuple

BATCH = 16
"""The most entries in one message."""


class Style(NamedTuple):
    has_no_op: bool
    has_pre_vote: bool
    stores_commit: bool
    sends_in_parallel: bool


STYLES = {
    "paper": Style(False, False, False, True),
    "no-op": Style(True, False, False, False),
    "pre-vote": Style(True, True, True, True),
    "serial": Style(False, True, True, False),
}


class Refused(Exception):
    """The server cannot serve a request now."""


@dataclass
class Progress:
    """A leader's view of one follower."""

    next: int
    match: int = 0
    round: int = 0
    """The last round of heartbeats that the follower has answered."""
    is_waiting: bool = False
    """Whether a request to it is in flight."""


@dataclass
class Read:
    """A read that waits until a majority has answered its round (ReadIndex)."""

    key: str
    round: int
    answer: object
    """Called with the value, or with a `Refused`."""


class Node:
    def __init__(self, me, peers, journal, send, style="paper", bug=""):
        self.me, self.peers, self.journal, self.send = me, peers, journal, send
        self.style, self.bug = STYLES[style], bug
        self.term, self.vote, self.log, self.commit = journal.load()
        self.role = "follower"
        self.grants = set()
        self.progress = {}
        self.old_progress = {}
        self.round = 0
        self.reads = []
        self.writes = {}
        """For each index, the waiting clients: the term of their entry, and how to answer."""
        self.store = {}
        self.applied = 0
        self.timer_resets = 0
        self.apply()

    # --- helpers ---

    def term_at(self, index):
        return self.log[index - 1]["term"] if index else 0

    def is_majority(self, count):
        return 2 * count > len(self.peers) + 1

    def post(self, to, kind, **fields):
        self.send(to, {"type": kind, "sender": self.me, "term": self.term, **fields})

    def save_vote(self):
        vote = None if self.bug == "vote-not-stored" else self.vote
        self.journal.save_vote(self.term, vote, sync=self.bug != "vote-not-synced")

    def follow(self, term):
        if term > self.term:
            self.term, self.vote = term, None
            if self.bug != "term-not-stored":
                self.save_vote()
        if self.bug != "counts-as-follower":
            self.grants = set()
        if self.bug == "keeps-match-index":
            self.old_progress = self.progress or self.old_progress
        self.role, self.progress, self.round = "follower", {}, 0
        reads, self.reads = self.reads, []
        for read in reads:
            read.answer(Refused("no longer the leader"))

    def receive(self, message):
        kind = message["type"]
        is_proposed = kind == "pre_vote" or (kind == "pre_vote_reply" and message["vote_granted"])
        if message["term"] > self.term and not is_proposed:
            self.follow(message["term"])
        getattr(self, f"on_{kind}")(message)

    # --- elections ---

    def election_timeout(self):
        if self.role == "leader":
            return
        if self.style.has_pre_vote:
            self.role = "pre_candidate"
            self.ask("pre_vote", self.term + 1)
        else:
            self.campaign()

    def campaign(self):
        self.role, self.term, self.vote = "candidate", self.term + 1, self.me
        if self.bug == "no-own-vote":
            self.vote = None
        self.save_vote()
        self.ask("request_vote", self.term)

    def ask(self, kind, term):
        self.timer_resets += 1
        self.grants = set()
        last = len(self.log)
        for peer in self.peers:
            self.post(peer, kind, term=term, last_log_index=last, last_log_term=self.term_at(last))
        self.count_grant(self.me)

    def is_up_to_date(self, request):
        theirs = request["last_log_term"], request["last_log_index"]
        ours = self.term_at(len(self.log)), len(self.log)
        if self.bug == "votes-by-length":
            return theirs[1] >= ours[1]
        if self.bug == "votes-by-term":
            return theirs[0] >= ours[0]
        return theirs >= ours or self.bug == "votes-for-any-log"

    def on_pre_vote(self, request):
        granted = request["term"] > self.term and self.is_up_to_date(request)
        term = request["term"] if granted else self.term
        self.post(request["sender"], "pre_vote_reply", term=term, vote_granted=granted)

    def on_pre_vote_reply(self, reply):
        is_current = self.role == "pre_candidate" and reply["term"] == self.term + 1
        if is_current and reply["vote_granted"]:
            self.count_grant(reply["sender"])

    def on_request_vote(self, request):
        is_free = self.vote in (None, request["sender"]) or self.bug == "votes-twice"
        granted = request["term"] == self.term and is_free and self.is_up_to_date(request)
        if granted:
            self.vote = request["sender"]
            self.save_vote()
            self.timer_resets += 1
        self.post(request["sender"], "request_vote_reply", vote_granted=granted)

    def on_request_vote_reply(self, reply):
        is_current = reply["term"] == self.term or self.bug == "counts-old-votes"
        is_counting = self.role == "candidate" and is_current
        if self.bug == "counts-as-follower" and self.role == "follower":
            is_counting = bool(self.grants)
        if is_counting and reply["vote_granted"]:
            self.count_grant(reply["sender"])

    def count_grant(self, voter):
        self.grants.add(voter)
        if not self.is_majority(len(self.grants)):
            return
        if self.role == "pre_candidate":
            self.campaign()
        else:
            self.lead()

    def lead(self):
        self.role, self.grants = "leader", set()
        self.progress = {peer: Progress(len(self.log) + 1) for peer in self.peers}
        for peer, old in self.old_progress.items():
            self.progress[peer].match = old.match
        if self.style.has_no_op:
            self.append(None)
        self.heartbeat()
        self.advance_commit()

    # --- the leader's side of replication ---

    def append(self, command):
        self.log.append({"term": self.term, "command": command})
        sync = self.bug != "leader-not-synced"
        self.journal.save_entries(len(self.log) - 1, self.log[-1:], sync)

    def heartbeat(self):
        """It also repeats the requests that have had no reply."""
        for peer in self.progress:
            self.replicate(peer)

    def broadcast(self):
        for peer, progress in self.progress.items():
            if self.style.sends_in_parallel or not progress.is_waiting:
                self.replicate(peer)

    def replicate(self, peer):
        progress = self.progress[peer]
        previous = progress.next - 1
        entries = self.log[previous : previous + BATCH]
        progress.is_waiting = True
        if self.style.sends_in_parallel:
            progress.next += len(entries)
        self.post(
            peer,
            "append_entries",
            prev_log_index=previous,
            prev_log_term=self.term_at(previous),
            entries=entries,
            leader_commit=self.commit,
            round=self.round,
        )

    def on_append_entries_reply(self, reply):
        if self.role != "leader" or reply["term"] != self.term:
            return
        progress = self.progress[reply["sender"]]
        progress.is_waiting = False
        is_any_reply_enough = self.bug == "reads-by-old-replies"
        progress.round = max(progress.round, self.round if is_any_reply_enough else reply["round"])
        if reply["success"]:
            progress.match = max(progress.match, reply["match_index"])
            progress.next = max(progress.next, progress.match + 1)
            self.advance_commit()
        else:
            progress.next = max(progress.match + 1, min(progress.next, reply["retry_index"]))
        self.answer_reads()
        owes_round = not self.style.sends_in_parallel and progress.round < self.round
        if progress.next <= len(self.log) or owes_round:
            self.replicate(reply["sender"])

    def advance_commit(self):
        size = len(self.peers) + 1
        needed = max(1, size // 2) if self.bug == "commits-by-half" else size // 2 + 1
        matches = [len(self.log), *(progress.match for progress in self.progress.values())]
        index = sorted(matches)[-needed]
        if index > self.commit and (
            self.term_at(index) == self.term or self.bug == "commits-old-terms"
        ):
            self.commit_to(index)

    # --- the follower's side ---

    def on_append_entries(self, request):
        def reply(success, **fields):
            number = request["round"] if request["term"] == self.term else 0
            kind = "append_entries_reply"
            self.post(request["sender"], kind, success=success, round=number, **fields)

        previous, entries = request["prev_log_index"], request["entries"]
        if request["term"] < self.term and self.bug != "accepts-old-leader":
            return reply(False, match_index=0, retry_index=len(self.log) + 1)
        self.follow(request["term"])
        self.timer_resets += 1
        if self.bug == "clears-vote":
            self.vote = None
        if previous > len(self.log):
            return reply(False, match_index=0, retry_index=len(self.log) + 1)
        is_checked = self.bug != "skips-consistency-check"
        if is_checked and self.term_at(previous) != request["prev_log_term"]:
            return reply(False, match_index=0, retry_index=self.first_of_term(previous))
        self.merge(previous, entries)
        last_new = previous + len(entries)
        limit = len(self.log) if self.bug == "commits-too-far" else last_new
        self.commit_to(min(request["leader_commit"], limit))
        return reply(True, match_index=last_new)

    def first_of_term(self, index):
        """The leader skips the whole term of a conflicting entry (§5.3)."""
        while index > 1 and self.term_at(index - 1) == self.term_at(index):
            index -= 1
        return index

    def merge(self, after, entries):
        if self.bug != "truncates-always":
            while entries and after < len(self.log):
                if self.term_at(after + 1) != entries[0]["term"] and self.bug != "keeps-conflicts":
                    break
                after, entries = after + 1, entries[1:]
            if not entries:
                return
        if entries or after < len(self.log):
            self.log[after:] = entries
            self.journal.save_entries(after, entries, sync=self.bug != "follower-not-synced")

    # --- the state machine and its clients ---

    def commit_to(self, index):
        if index > self.commit:
            self.commit = index
            if self.style.stores_commit:
                self.journal.save_commit(index)
            self.apply()

    def apply(self):
        for entry in self.log[self.applied : self.commit]:
            self.applied += 1
            if entry["command"]:
                key, value = entry["command"]
                self.store[key] = value
            for term, answer in self.writes.pop(self.applied, ()):
                answer(term == entry["term"])

    def write(self, key, value, answer):
        """Call ``answer`` with True once the write is applied, or with False if it is replaced."""
        if self.role != "leader":
            raise Refused("not the leader")
        self.append([key, value])
        self.writes.setdefault(len(self.log), []).append((self.term, answer))
        self.broadcast()
        self.advance_commit()

    def read(self, key, answer):
        if self.role != "leader" and self.bug == "reads-at-follower":
            return answer(self.store.get(key))
        if self.role != "leader":
            raise Refused("not the leader")
        if self.term_at(self.commit) != self.term and self.bug != "reads-before-commit":
            raise Refused("no entry of this term is committed yet")
        if self.bug == "reads-unconfirmed":
            return answer(self.store.get(key))
        self.round += 1
        self.reads.append(Read(key, self.round, answer))
        self.broadcast()
        return self.answer_reads()

    def answer_reads(self):
        """Entries are applied as they are committed, so a confirmed read waits for nothing else."""
        rounds = [progress.round for progress in self.progress.values()]
        while self.reads and self.is_majority(1 + sum(it >= self.reads[0].round for it in rounds)):
            read = self.reads.pop(0)
            read.answer(self.store.get(read.key))
