"""Checks that a server keeps its term and its vote across a restart (Figure 2, persistent state).

The input is the *samples* of the servers' states in one simulated run of a user's Raft. A *life* is
a server's process from a start to a crash. A sample shows memory, not the disk. So a term is
binding only if the server has acted in it, and has then had the time to store it. A new life may
not have loaded its files yet, so it counts only once its term differs from that of a new server.

A vote that decoded messages show is binding at once, since it must be stored before it is granted.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from msgspec import UNSET

from model_check.world.judges.notes import LifeId, LifeNote, Note, SettledNote, StateNote, notes_of
from model_check.world.judges.votes import GrantedVote
from model_check.world.sources import Moment, RunFinding, observed_finding


class _Sample(NamedTuple):
    """The term and the vote of a life, with the note that has shown them."""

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
    bindings = dict[int, _Sample]()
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
            bindings[server] = _Sample(term, vote, note)


def forgotten_votes(notes: Sequence[Note], votes: Iterable[GrantedVote]) -> Iterator[RunFinding]:
    """Yield a finding for each of the ``votes`` that the next life of its voter does not show."""
    starts = {it.life_id: it.line for it in notes_of(LifeNote, notes) if it.event == "start"}
    lives = _loaded_samples(notes)
    shows_votes = any(it.vote not in (None, it.note.server) for own in lives.values() for it in own)
    for vote in (it for it in votes if it.is_certain):
        later = (it for it in lives if it[0] == vote.voter and starts.get(it, 0) > vote.line)
        if (life := next(later, None)) is None:
            continue
        first, *rest = lives[life]
        term = vote.request.term
        # A life may load its vote after its term, and drop it once it follows a leader.
        has_vote = any(it.vote is not None for it in lives[life] if it.term == term)
        must_show = shows_votes and bool(rest) and first.note.line < vote.open_until
        if first.term < term:
            yield _forgotten(vote, first.note, f"is in term {first.term}")
        elif first.term == term and must_show and not has_vote:
            yield _forgotten(vote, first.note, "has no vote in that term")


def _loaded_samples(notes: Sequence[Note]) -> dict[LifeId, list[_Sample]]:
    """Return the samples of each life since its term has differed from that of a new server."""
    initial = dict[int, int]()
    terms = dict[LifeId, int]()
    votes = dict[LifeId, int | str | None]()
    lives = defaultdict[LifeId, list[_Sample]](list)
    for note in notes_of(StateNote, notes):
        life = note.life_id
        if note.vote is not UNSET:
            votes[life] = note.vote
        if note.term is not UNSET:
            terms[life] = note.term
        if life in terms and terms[life] > max(initial.setdefault(note.server, terms[life]), 0):
            lives[life].append(_Sample(terms[life], votes.get(life), note))
    return lives


def _forgotten(vote: GrantedVote, note: StateNote, does: str) -> RunFinding:
    granted = f"its vote to {vote.request.sender} in term {vote.request.term}"
    before = Moment(vote.time, vote.line, vote.voter, f"server {vote.voter} grants {granted}")
    text = f"server {vote.voter} has granted {granted} before its restart, and now {does}"
    after = Moment(note.t, note.line, note.server, text)
    return observed_finding("RESTART-VOTE", "state", before, after)


def _finding(rule: str, old: _Sample, note: StateNote, does: str) -> RunFinding:
    vote = "" if old.vote is None else f" with a vote for {old.vote}"
    had = f"in term {old.term}{vote}"
    before = Moment(old.note.t, old.note.line, note.server, f"server {note.server} is {had}")
    text = f"server {note.server} was {had} before its restart, and now {does}"
    return observed_finding(rule, "state", before, Moment(note.t, note.line, note.server, text))
