"""Checks that a server keeps its term and its vote across a restart (Figure 2, persistent state).

The input is the *samples* of the servers' states in one simulated run of a user's Raft. A *life* is
a server's process from a start to a crash. A sample shows memory, not the disk. So a term is
binding only if the server has acted in it, and has then had the time to store it. A new life may
not have loaded its files yet, so it counts only once its term differs from that of a new server.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from msgspec import UNSET

from model_check.world.judges.notes import Note, SettledNote, StateNote, notes_of
from model_check.world.sources import Moment, RunFinding, observed_finding


class _Binding(NamedTuple):
    """A term and a vote that a server must have stored, with the sample that has shown them."""

    term: int
    vote: int | str | None
    note: StateNote


def restart_findings(
    notes: Sequence[Note], leaders: Mapping[int, StateNote], *, is_polled: bool = False
) -> Iterator[RunFinding]:
    """Yield each sample that falls back behind an earlier life. ``leaders`` has the elections that
    the samples show. If those are polled, they may show one late, or never."""
    # For each life, the time up to which its state has had the time to reach the disk.
    settled = {note.life_id: note.until for note in notes_of(SettledNote, notes)}
    initial = dict[int, int]()
    bindings = dict[int, _Binding]()
    last = dict[tuple[int, int], tuple[int | None, int | str | None]]()
    for note in notes_of(StateNote, notes):
        server = note.server
        is_first = note.life_id not in last
        term, vote = last.get(note.life_id, (None, None))
        term = term if note.term is UNSET else note.term
        vote = vote if note.vote is UNSET else note.vote
        last[note.life_id] = term, vote
        if term is None:
            continue
        is_loaded = term > max(initial.setdefault(server, term), 0)
        if (old := bindings.get(server)) and old.note.life < note.life and is_loaded:
            # Some Rafts note the leader of their term as their vote.
            leader = leaders.get(term)
            follows = leader is not None and leader.server == vote and leader.t <= note.t
            if is_polled and vote != server:
                follows = leader is None or leader.server == vote
            has_other_vote = old.vote != vote and None not in (old.vote, vote) and not follows
            if term < old.term:
                yield _finding("RESTART-TERM", old, note, f"is in term {term}")
            elif term == old.term and has_other_vote:
                yield _finding("RESTART-VOTE", old, note, f"votes for {vote} in that term")
        has_acted = vote is not None or note.role == "leader" or bool(note.log and note.log.add)
        if has_acted and not is_first and note.t <= settled.get(note.life_id, -1):
            bindings[server] = _Binding(term, vote, note)


def _finding(rule: str, old: _Binding, note: StateNote, does: str) -> RunFinding:
    vote = "" if old.vote is None else f" with a vote for {old.vote}"
    had = f"in term {old.term}{vote}"
    before = Moment(old.note.t, old.note.line, note.server, f"server {note.server} is {had}")
    text = f"server {note.server} was {had} before its restart, and now {does}"
    return observed_finding(rule, "state", before, Moment(note.t, note.line, note.server, text))
