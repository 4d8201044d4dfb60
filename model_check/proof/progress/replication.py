"""The lemmas on a leader of the highest term (§5.3), by which an entry is stored and applied.

The rank of a follower is a pair, compared from the left: the entries up to `INDEX` that it has not
acknowledged, and the distance from ``matchIndex + 1`` to ``nextIndex``. No step raises the rank.
Each heartbeat starts an exchange that lowers it, until the follower has applied that entry.
"""

from model_check.proof.core.views import ServerView, items, part, table, term
from model_check.proof.interpreter.binders import for_all
from model_check.proof.interpreter.comparison import equal
from model_check.proof.interpreter.sequences import length
from model_check.proof.interpreter.terms import INDEXES, TRUE, ZERO, Sym, maximum, minimum
from model_check.proof.interpreter.values import SymObject, SymValue, options_of
from model_check.proof.progress.steps import Lemma, ProgressStep, leads, unknown
from raft_ref import AppendEntries, AppendEntriesReply, ClientRequest, HeartbeatTimeout, Leader

FOLLOWER = unknown("follower")
INDEX = unknown("index")
"""A follower of the majority, and an entry of the leader that it is to store and apply."""


def _index(server: ServerView, name: str, peer: Sym = FOLLOWER) -> Sym:
    """A leader's ``match_index`` or ``next_index`` for a peer; 0 at any other server."""
    roles = (it for _, it in options_of(server.role) if getattr(it, "kind", None) is Leader)
    return next((term(table(role, name).at(peer)) for role in roles), ZERO)


def _rank(leader: ServerView) -> tuple[Sym, Sym]:
    match = _index(leader, "match_index")
    return maximum(INDEX - match, ZERO), _index(leader, "next_index") - match - 1


def _is_lower(one: ServerView, other: ServerView) -> Sym:
    (missing, distance) = _rank(one)
    (old_missing, old_distance) = _rank(other)
    return (missing < old_missing) | (missing.equals(old_missing) & (distance < old_distance))


def _last_new_index(request: SymObject) -> Sym:
    return term(request, "prev_log_index") + length(items(request, "entries"))


def _is_stable(step: ProgressStep) -> Sym:
    """Whether a leader takes a step in which it hears of no later term, and of no rival."""
    own = step.before.term
    is_deposed = step.receives(object, lambda it: term(it, "term") > own)
    has_rival = step.receives(AppendEntries, lambda it: term(it, "term").equals(own))
    return leads(step.before) & ~step.is_restart & ~is_deposed & ~has_rival


def _of_follower(step: ProgressStep, claim: Sym) -> Sym:
    """Whether a stable leader's step satisfies ``claim``, for any follower and entry."""
    is_chosen = step.config.is_peer(FOLLOWER) & (INDEX >= 0) & (step.before.last >= INDEX)
    return (_is_stable(step) & is_chosen).implies(claim)


def leaders_stay(step: ProgressStep) -> Sym:
    """A leader that hears of no later term stays leader."""
    return _is_stable(step).implies(leads(step.after) & step.after.term.equals(step.before.term))


def leaders_append(step: ProgressStep) -> Sym:
    """A leader appends each command of a client, in its own term."""
    if step.event.kind is not ClientRequest:
        return TRUE
    after = step.after
    entry: SymValue = after.entry(after.last)
    is_new = (step.before.last < after.last) & term(entry, "term").equals(after.term)
    has_command = equal(part(entry, "payload"), part(step.event, "command"))
    return leads(step.before).implies(is_new & has_command)


def ranks_never_rise(step: ProgressStep) -> Sym:
    """A leader forgets no acknowledgement, and undoes no step of its search for a match."""
    return _of_follower(step, ~_is_lower(step.before, step.after))


def heartbeats_help(step: ProgressStep) -> Sym:
    """A heartbeat sends every follower the commit index, and an entry that it may lack."""
    before = step.before
    match = _index(step.before, "match_index")

    def helps(request: SymObject) -> Sym:
        last = _last_new_index(request)
        is_found = _rank(before)[1].equals(0)
        return (
            (minimum(match + 1, INDEX) <= last)
            & (last <= before.last)
            & is_found.implies(term(request, "prev_log_index") <= match)
            & (minimum(before.commit, INDEX) <= term(request, "leader_commit"))
        )

    is_sent = step.sends(AppendEntries, FOLLOWER, helps)
    return _of_follower(step, step.is_on(HeartbeatTimeout).implies(is_sent))


def followers_answer(step: ProgressStep) -> Sym:
    """A follower resets its timer, and acknowledges and commits entries unless its log differs."""
    before, after = step.before, step.after

    def is_mishandled(request: SymObject) -> Sym:
        own = term(request, "term")
        previous = term(request, "prev_log_index")
        is_current = (before.term < own) | (before.term.equals(own) & ~leads(before))
        has_previous = before.term_at(previous).equals(term(request, "prev_log_term"))
        matches = (previous <= before.last) & has_previous
        last = _last_new_index(request)
        commits = minimum(term(request, "leader_commit"), last) <= after.commit

        def answers(reply: SymObject) -> Sym:
            success = term(reply, "success")
            return (success & term(reply, "match_index").equals(last) & commits) | ~(
                success | matches
            )

        follows = after.term.equals(own) & ~leads(after) & step.resets_timer
        is_answered = step.sends(AppendEntriesReply, term(request, "source"), answers)
        return is_current & ~(follows & is_answered)

    return ~step.receives(AppendEntries, is_mishandled)


def replies_lower_the_rank(step: ProgressStep) -> Sym:
    """A new acknowledgement raises matchIndex, and a rejection lowers nextIndex while it can."""
    before = step.before
    missing, distance = _rank(before)

    def helps(reply: SymObject) -> Sym:
        index = term(reply, "match_index")
        success = term(reply, "success")
        is_new = (_index(before, "match_index") < index) & (index <= before.last) & (missing > 0)
        is_current = term(reply, "source").equals(FOLLOWER) & term(reply, "term").equals(
            before.term
        )
        return is_current & ((success & is_new) | (~success & (distance > 0)))

    is_helped = step.receives(AppendEntriesReply, helps)
    return _of_follower(step, is_helped.implies(_is_lower(step.after, before)))


def majorities_commit(step: ProgressStep) -> Sym:
    """A leader commits an entry of its term as soon as a majority has acknowledged it."""
    config = step.config
    after = step.after

    def is_in_time(leader: ServerView) -> Sym:
        is_held = config.is_majority(
            lambda it: it.equals(config.id) | (_index(leader, "match_index", it) >= INDEX)
        )
        return (leader.covers(INDEX) & is_held).implies(leader.commit >= INDEX)

    # Terms never fall along a log, so the entries after one of the leader's term have it too.
    are_own = for_all(
        INDEXES,
        lambda i: ((i >= INDEX) & after.covers(i)).implies(after.term_at(i).equals(after.term)),
    )
    return (_is_stable(step) & are_own & is_in_time(step.before)).implies(is_in_time(after))


REPLICATION_LEMMAS: tuple[Lemma, ...] = (
    leaders_stay,
    leaders_append,
    ranks_never_rise,
    heartbeats_help,
    followers_answer,
    replies_lower_the_rank,
    majorities_commit,
)
