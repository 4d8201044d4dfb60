"""The ways to the scenes about votes: rivals in one term, and candidates that lack an entry."""

from collections.abc import Sequence
from typing import Any

from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes.play import Moves, ScenePlay
from model_check.simulator.choosers.scenes.record import leads
from model_check.simulator.run import SentMessage
from raft_ref import Candidate, NodeId

MOST_TIMEOUTS = 4
"""The number of election timeouts by which a server tries to become a candidate of some term."""


def rivals(play: ScenePlay, *, crashes: bool = False, has_history: bool = False) -> Moves:
    """Two candidates of one term each need the vote of one server. The first gets it. If the voter
    then ``crashes``, the second asks only after that. The loser meets the winner."""
    if has_history:
        yield from play.begin()
        yield from play.crash(play.order[0])
    yield from _become_candidates(play)
    yield from _ask_in_turn(play, crashes=crashes)


def late_votes(play: ScenePlay) -> Moves:
    """The votes for a candidate arrive only in its next term, in which it has a rival."""
    yield from play.begin()
    voter, first, *_ = play.order
    yield from play.crash(voter)
    play.held = play.record.asks_for_vote
    yield from _campaign(play, first, [voter])
    play.held = lambda sent: sent.link[1] == first
    yield from play.exchange()
    votes = [*play.run.pending]
    yield from play.hold_back_from(*play.order)
    yield from _become_candidates(play)
    yield from play.deliver(votes)
    yield from _ask_in_turn(play, crashes=False)


def _become_candidates(play: ScenePlay) -> Moves:
    """Make the first rival a candidate in a later term than the voter's. With pre-votes, the second
    is granted its own, but they stay in flight: later, nobody would grant them for that term."""
    voter, first, second, *others = play.order
    record = play.record
    start = record.position

    def is_grant_to_second(sent: SentMessage[Any]) -> bool:
        is_request = record.asks_for_vote(sent, or_pre_vote=True)
        return sent.link[1] == second and sent.origin > start and not is_request

    play.held = lambda sent: record.asks_for_vote(sent) or is_grant_to_second(sent)
    for attempt in range(MOST_TIMEOUTS):
        start = record.position
        yield from _end_loyalty(play, [voter, *others] if attempt % 2 else [])
        term = play.state(first).current_term
        yield from play.act(Do.TIME_OUT, first)
        yield from play.work([first])
        if play.state(first).current_term == term:
            yield from play.act(Do.TIME_OUT, second)
        yield from play.exchange()
        if _is_candidate(play, first, [voter]):
            return


def _ask_in_turn(play: ScenePlay, *, crashes: bool) -> Moves:
    """Let the first rival ask the voter and half of the others, and the second ask the voter and
    the other half. Nobody hears of a winner before that."""
    voter, first, second, *others = play.order
    record = play.record
    term = play.state(first).current_term
    unasked = {second, *others[1::2]}
    play.held = lambda sent: leads(record.sender(sent)) or not unasked.isdisjoint(sent.link)
    yield from play.exchange()
    if crashes:
        yield from play.crash(voter)
    play.held = lambda sent: (
        first in sent.link and (record.sender(sent).current_term >= term or sent.link[1] == first)
    )
    yield from play.end_contact([voter])
    yield from play.exchange()
    for _ in range(MOST_TIMEOUTS):
        if play.state(second).current_term < term:
            yield from play.do(Do.TIME_OUT, second)
    play.connect()
    yield from play.exchange()
    yield from play.commit(play.current_leader())


def _end_loyalty(play: ScenePlay, loyal: Sequence[NodeId]) -> Moves:
    """Let all servers lose contact with their leader. The ``loyal`` ones do so only by their own
    election timeout, whose requests are held back."""
    yield from play.end_contact(play.order)
    for node in loyal:
        yield from play.act(Do.TIME_OUT, node)
        yield from play.work([node])
        yield from play.hold_back_from(node)


def _is_candidate(play: ScenePlay, node: NodeId, voters: Sequence[NodeId]) -> bool:
    """Whether ``node`` is a candidate in a term in which none of the ``voters`` has voted."""
    state = play.state(node)
    is_ahead = all(state.current_term > play.state(voter).current_term for voter in voters)
    return is_ahead and isinstance(state.role, Candidate)


def _campaign(play: ScenePlay, candidate: NodeId, voters: Sequence[NodeId]) -> Moves:
    """Yield timeouts and pre-votes, until ``candidate`` can ask the ``voters`` for their votes."""
    for attempt in range(MOST_TIMEOUTS):
        if _is_candidate(play, candidate, voters):
            return
        yield from _end_loyalty(play, voters if attempt % 2 else [])
        yield from play.do(Do.TIME_OUT, candidate)


def shorter_log(play: ScenePlay, *, campaigns_first: bool = False) -> Moves:
    """A bare quorum commits. A server that has missed that asks one of them for its vote. If it
    ``campaigns_first``, it has its pre-votes from before the commit."""
    yield from play.begin()
    leader, witness, *_ = play.order
    outsiders = play.order[play.quorum :]
    if campaigns_first:
        play.split(leader)
        play.held = play.record.asks_for_vote
        yield from _campaign(play, outsiders[0], [witness])
    play.split(*outsiders)
    yield from play.acknowledge(leader, [witness] * play.happens(0.5))
    yield from _ask_witness(play, witness, outsiders)


def longer_log(play: ScenePlay) -> Moves:
    """A deposed leader has more entries than a bare quorum that has committed in a later term. It
    asks one of them for its vote."""
    yield from play.begin()
    outsiders = play.order[: len(play.order) - play.quorum]
    witness, new = play.order[-2:]
    play.split(*outsiders)
    yield from play.append(outsiders[0], 5)
    yield from play.elect(new)
    yield from play.commit(new)
    yield from _ask_witness(play, witness, outsiders)


def _ask_witness(play: ScenePlay, witness: NodeId, outsiders: Sequence[NodeId]) -> Moves:
    """The first of the ``outsiders`` campaigns among them and the ``witness``, and then writes."""
    candidate = outsiders[0]
    play.split(witness, *outsiders)
    play.release()
    if play.sometimes(0.4):
        yield from play.crash(witness)
    yield from play.step_down(candidate)
    yield from play.end_contact([witness])
    yield from play.deliver(
        sent
        for sent in play.run.delayed
        if sent.link == (candidate, witness) and play.record.asks_for_vote(sent)
    )
    yield from play.elect(candidate)
    if play.leads(candidate):
        yield from play.commit(candidate)


def even_split(play: ScenePlay) -> Moves:
    """A leader is left with half of the servers, and the other half campaigns. Each gets writes."""
    yield from play.begin()
    leader, rival = play.order[0], play.order[-1]
    play.split(*play.order[: len(play.order) // 2])
    yield from play.commit(leader)
    yield from play.do(Do.READ, leader)
    yield from play.elect(rival)
    yield from play.commit(rival)
