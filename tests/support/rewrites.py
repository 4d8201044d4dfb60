"""Functions in place of the core's, for ``--mutant``: rewrites that are harmless, and bugs that no
exploration reaches. Each is in a file of its own, under the name of the function that it replaces.
"""

from pathlib import Path
from textwrap import dedent
from typing import NamedTuple

IMPORTS = """\
from dataclasses import replace
from raft_ref import *
from raft_ref import commit, election, replication
from raft_ref.extensions import pipelining, reads
from raft_ref.members import members
"""


class Rewrite(NamedTuple):
    function: str
    source: str
    case: str
    """A case that calls it."""
    features: tuple[str, ...] = ()
    breaks: str | None = None

    def mutant(self, directory: Path) -> str:
        (path := directory / "mine.py").write_text(IMPORTS + dedent(self.source), "utf-8")
        return f"{path}:{self.function}"


VOTE, COUNT = "RequestVote at a Follower", "RequestVoteReply at a Candidate"
APPEND, ANSWER = "AppendEntries at a Follower", "AppendEntriesReply at a Leader"

HARMLESS = {
    "early-returns": Rewrite(
        "is_up_to_date",
        """
        def is_up_to_date(log, last_log_index, last_log_term):
            if last_log_term != log.last_term:
                return last_log_term > log.last_term
            return not last_log_index < log.last_index
        """,
        VOTE,
    ),
    "match": Rewrite(
        "may_grant_vote",
        """
        def _is_free(state, candidate):
            match state.voted_for:
                case None:
                    return True
                case int(vote):
                    return vote == candidate

        def may_grant_vote(state, request):
            logs = election.is_up_to_date(state.log, request.last_log_index, request.last_log_term)
            return all([request.term == state.current_term, _is_free(state, request.source), logs])
        """,
        VOTE,
    ),
    "halves-rounded-down": Rewrite(
        "Members.is_quorum",
        """
        def is_quorum(self, servers):
            return sum(1 for each in self.voters if each in servers) >= len(self.voters) // 2 + 1
        """,
        COUNT,
    ),
    "loop-that-counts": Rewrite(
        "has_majority",
        """
        def has_majority(config, state, leader, index):
            count = 1
            for peer in config.peers:
                if leader.match_index[peer] >= index:
                    count += 1
            return 2 * count > len(config.servers)
        """,
        ANSWER,
    ),
    "loop-that-fills-a-set": Rewrite(
        "has_majority",
        """
        def has_majority(config, state, leader, index):
            holders = {config.id}
            for peer, match_index in leader.match_index.items():
                if match_index < index:
                    continue
                holders.add(peer)
            return members(config, state).is_quorum(frozenset(holders))
        """,
        ANSWER,
    ),
    "search-from-the-end": Rewrite(
        "leader_commit_index",
        """
        def leader_commit_index(config, state, leader):
            for index in range(state.log.last_index, state.commit_index, -1):
                if commit.may_commit_by_counting(config, state, leader, index):
                    return index
            return state.commit_index
        """,
        ANSWER,
    ),
    "loop-that-keeps-the-best": Rewrite(
        "leader_commit_index",
        """
        def leader_commit_index(config, state, leader):
            best = state.commit_index
            for index in range(state.commit_index + 1, state.log.last_index + 1):
                if commit.may_commit_by_counting(config, state, leader, index):
                    best = index
            return best
        """,
        ANSWER,
    ),
    "max-of-a-generator": Rewrite(
        "leader_commit_index",
        """
        def leader_commit_index(config, state, leader):
            later = range(state.commit_index + 1, state.log.last_index + 1)
            held = (n for n in later if commit.may_commit_by_counting(config, state, leader, n))
            return max(held, default=state.commit_index)
        """,
        ANSWER,
    ),
    "while-as-in-figure-2": Rewrite(
        "apply_committed",
        """
        def apply_committed(state):
            outputs = []
            while state.commit_index > state.last_applied:
                state = replace(state, last_applied=state.last_applied + 1)
                outputs.append(Apply(state.last_applied, state.log.entry_at(state.last_applied)))
            return Transition(state, tuple(outputs))
        """,
        APPEND,
    ),
    "loop-over-positions": Rewrite(
        "merge",
        """
        def merge(log, prev_log_index, entries):
            for place in range(len(entries)):
                index = prev_log_index + 1 + place
                if index <= log.snapshot_index or log.term_at(index) == entries[place].term:
                    continue
                return log.truncate_from(index).append(*entries[place:])
            return log
        """,
        APPEND,
    ),
    "next-and-a-conditional": Rewrite(
        "merge",
        """
        def merge(log, prev_log_index, entries):
            numbered = enumerate(entries, prev_log_index + 1)
            base = log.snapshot_index
            conflicts = (i for i, e in numbered if i > base and log.term_at(i) != e.term)
            first = next(conflicts, None)
            new = () if first is None else entries[first - prev_log_index - 1 :]
            return log.truncate_from(first).append(*new) if new else log
        """,
        APPEND,
    ),
    "loop-for-a-comprehension": Rewrite(
        "requests_to_all",
        """
        def requests_to_all(config, state, leader):
            requests = []
            for peer in sorted(config.servers):
                if peer != config.id:
                    requests.append(replication.message_for(config, state, leader, peer))
            return tuple(requests)
        """,
        "HeartbeatTimeout at a Leader",
        ("pipelining", "snapshots"),
    ),
    "filter-for-a-slice": Rewrite(
        "Log.between",
        """
        def between(self, after, until):
            numbered = enumerate(self.entries, self.snapshot_index + 1)
            return tuple(entry for index, entry in numbered if after < index <= until)
        """,
        APPEND,
        ("snapshots",),
    ),
}

HARMFUL = {
    "second-vote-in-a-late-term": Rewrite(
        "may_grant_vote",
        """
        from raft_ref.election import may_grant_vote as original

        def may_grant_vote(state, request):
            if request.term == state.current_term == 1 << 16:
                position = request.last_log_index, request.last_log_term
                return election.is_up_to_date(state.log, *position)
            return original(state, request)
        """,
        VOTE,
        breaks="VOTE-ONCE",
    ),
    "terms-of-32-bits": Rewrite(
        "is_up_to_date",
        """
        def is_up_to_date(log, last_log_index, last_log_term):
            return (last_log_term, last_log_index) >= (log.last_term & 0xFFFFFFFF, log.last_index)
        """,
        VOTE,
        breaks="VOTE-UP-TO-DATE",
    ),
    "four-votes-always-suffice": Rewrite(
        "Members.is_quorum",
        """
        def is_quorum(self, servers):
            return len(servers & self.voters) >= min(len(self.voters) // 2 + 1, 4)
        """,
        COUNT,
        breaks="ELECT-QUORUM",
    ),
    "figure-8-for-long-logs": Rewrite(
        "may_commit_by_counting",
        """
        def may_commit_by_counting(config, state, leader, index):
            is_own = state.log.term_at(index) == state.current_term
            is_long = index - state.commit_index > 100
            return (is_own or is_long) and commit.has_majority(config, state, leader, index)
        """,
        ANSWER,
        breaks="COMMIT-CURRENT-TERM",
    ),
    "conflict-after-the-32nd-entry": Rewrite(
        "merge",
        """
        def merge(log, prev_log_index, entries):
            for index, entry in enumerate(entries[:32], start=prev_log_index + 1):
                if index > log.snapshot_index and log.term_at(index) != entry.term:
                    return log.truncate_from(index).append(*entries[index - prev_log_index - 1 :])
            return log.append(*entries[max(log.last_index - prev_log_index, 0) :])
        """,
        APPEND,
        breaks="FOLLOWER-SPLICE-CONFLICT",
    ),
    "one-command-is-not-applied": Rewrite(
        "apply_committed",
        """
        from raft_ref.commit import apply_committed as original

        def apply_committed(state):
            taken = original(state)
            kept = (each for each in taken.outputs if each.entry.payload != "drop table")
            return Transition(taken.state, tuple(kept))
        """,
        APPEND,
        breaks="APPLY-ORDER",
    ),
}
