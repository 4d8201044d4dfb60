"""The transitions in which a follower changes its log, or a server compacts it, in the extended
proof.

Each action builds on that of the same name in `spec.proof.actions`, for ``SERVER`` in the cluster's
state ``PRE``. It adds the members that the new log defines. Most of this file is *lemmas*: small
claims that solvers prove one by one, and may then use to show that the action preserves the
invariants. The *base* of a log is the last entry that a snapshot has replaced.
"""

from dataclasses import replace

from spec.proof.actions import log, snapshot
from spec.proof.actions.action import MESSAGE, SERVER, ProofAction, updated
from spec.proof.actions.log import NEW_LOG
from spec.proof.extended.actions.action import ExtendedAction, extended
from spec.proof.extended.invariants.disk import keeps_entries
from spec.proof.extended.own_step import with_disk
from spec.proof.extended.state import PRE
from spec.proof.extended.step import ExtendedStep, follow_entries
from spec.proof.extended.vocabulary import holds
from spec.proof.lemma import Lemma, LemmaProof, lemma, plain
from spec.proof.logic.formulas import (
    And,
    Distinct,
    Equal,
    Expr,
    ForAll,
    FunctionSymbol,
    Implies,
    Not,
    expr_of,
)
from spec.proof.vocabulary import entry_term, last_new_index, message_term, prev_log_index

new_members = FunctionSymbol("new_members", "Members", 1)
"""The members that the log defines as of an index, after the action."""

_TERM = PRE.current_term(SERVER)
_LOG = PRE.log(SERVER)
_BASE = PRE.log_base(SERVER)
_LEADER = PRE.leader_log(_TERM)
_KNOWN = PRE.known_index(SERVER)


def changing_entries(basic: ProofAction, *rules: str) -> ExtendedAction:
    """An action that keeps the base of the log."""

    def side_conditions(step: ExtendedStep) -> dict[str, Expr]:
        return {
            **basic.side_conditions(step),
            "keeps-base-members": step.keeps_base_members,
            "members-follow-entries": follow_entries(step.members_after, step.after.log),
        }

    step = with_disk(basic.step, new_members)
    return replace(extended(basic, *rules), step=step, side_conditions=side_conditions)


def _moving_base(basic: ProofAction, *rules: str) -> ExtendedAction:
    """An action that gives the log a new base, with its members."""
    action = extended(basic, *rules, "SNAPSHOT-MEMBERS")
    step = with_disk(basic.step, new_members)
    members = updated(PRE.base_members, new_members(step.after.log.base))
    return replace(action, step=step, post=replace(action.post, base_members=members))


def _following_lemmas() -> tuple[Lemma, ...]:
    """A server that follows a leader loses only entries that this leader lacks."""

    def is_kept(i: Expr) -> Expr:
        is_shared = And(_LOG.covers(i), holds(_LEADER, entry_term(_LOG.at(i)), i))
        return Implies(is_shared, NEW_LOG.has(i, _LOG.at(i)))

    def is_leaders(i: Expr, j: Expr) -> Expr:
        is_shared = And(_LOG.covers(i), holds(_LEADER, entry_term(_LOG.at(i)), i))
        return Implies(And(is_shared, expr_of(1) <= j, j <= i), Equal(_LOG.at(j), _LEADER.at(j)))

    return plain(
        {
            "term-has-leader": PRE.has_leader(_TERM),
            "shared-entries-match": ForAll(("Int", "Int"), is_leaders),
            "keeps-shared-entries": ForAll(("Int",), is_kept),
            "leader-has-entries": keeps_entries(PRE, _LOG, _LEADER),
            "keeps-entries": keeps_entries(PRE, _LOG, NEW_LOG),
            "keeps-known-entries": NEW_LOG.has_prefix(_LOG, _KNOWN),
        }
    )


def append() -> ExtendedAction:
    """The log of a non-leader changes, by an AppendEntries."""
    action = changing_entries(
        log.append(),
        "LOG-SOURCE",
        "FOLLOWER-CURRENT-TERM",
        "FOLLOWER-PREV-MATCH",
        "FOLLOWER-SPLICE-SOURCE",
        "FOLLOWER-SPLICE-CONFLICT",
        "RESTART-LOG",
        "MEMBERS-CANDIDATE",
    )
    has_known, *of_prefixes = action.lemmas
    lemmas = (has_known, *_request_lemmas(action.step), *of_prefixes, *_following_lemmas())
    return replace(action, lemmas=(*lemmas, *_keeps_position()))


def _request_lemmas(step: ExtendedStep) -> tuple[Lemma, ...]:
    """The rules on AppendEntries, of whole logs and in terms of the leader's."""
    previous = prev_log_index(MESSAGE)
    last = last_new_index(MESSAGE)
    first = step.first_removed
    is_request = And(
        step.changes_log_on_append,
        Equal(message_term(MESSAGE), _TERM),
        PRE.has_leader(_TERM),
        expr_of(0) <= _BASE,
        _LOG.length >= _BASE,
        expr_of(0) <= previous,
        _LEADER.matches(MESSAGE),
    )
    conflicts = And(
        previous <= first,
        first > _BASE,
        first <= last,
        NEW_LOG.length <= last,
        Distinct(entry_term(_LOG.at(first)), entry_term(_LEADER.at(first))),
    )

    def is_kept(i: Expr) -> Expr:
        return Implies(And(_LOG.covers(i), i < first), NEW_LOG.has(i, _LOG.at(i)))

    def is_sent(i: Expr) -> Expr:
        has_it = And(previous < i, i <= last, _LEADER.has(i, NEW_LOG.at(i)))
        return Implies(step.adds(i), has_it)

    def is_leaders(i: Expr) -> Expr:
        is_requested = And(previous < i, i <= last, step.after.log.covers(i))
        return Implies(is_requested, _LEADER.has(i, NEW_LOG.at(i)))

    def follows_match(i: Expr) -> Expr:
        return Implies(step.adds(i), _LOG.has_prefix(_LEADER, previous))

    return plain(
        {
            "is-leaders-request": is_request,
            "removes-from-conflict": Implies(first <= _LOG.length, conflicts),
            "keeps-earlier-entries": ForAll(("Int",), is_kept),
            "adds-leaders-entries": ForAll(("Int",), is_sent),
            "adds-after-match": ForAll(("Int",), follows_match),
            "has-leaders-entries": ForAll(("Int",), is_leaders),
        }
    )


def _keeps_position() -> tuple[Lemma, ...]:
    is_same = And(Equal(NEW_LOG.length, _LOG.length), Equal(NEW_LOG.last_term, _LOG.last_term))
    return plain({"candidate-keeps-position": Implies(PRE.stands(SERVER), is_same)})


def receive() -> ExtendedAction:
    """A message of the current term is recorded as evidence."""
    action = extended(log.receive())

    def is_kept(i: Expr) -> Expr:
        is_new = And(action.post.matched(SERVER, _TERM, i), Not(PRE.matched(SERVER, _TERM, i)))
        return Implies(is_new, _LOG.has_prefix(_LEADER, i))

    is_leaders = plain({"confirms-leader-log": ForAll(("Int",), is_kept)})
    return replace(action, lemmas=(*action.lemmas, *is_leaders))


def compact() -> ExtendedAction:
    """The base advances to an entry of the log."""
    return _moving_base(snapshot.compact(), "SNAPSHOT-COMMITTED")


def replace_log() -> ExtendedAction:
    """A snapshot from the leader replaces the log."""
    rules = "SNAPSHOT-SOURCE", "SNAPSHOT-AHEAD", "SNAPSHOT-KEEPS", "RESTART-LOG"
    action = _moving_base(snapshot.replace_log(), *rules, "MEMBERS-CANDIDATE")
    lemmas = (*action.lemmas, _has_leader_prefixes, *_following_lemmas(), *_keeps_position())
    return replace(action, lemmas=lemmas)


@lemma("Int", "Int")
def _has_leader_prefixes(last: Expr, index: Expr) -> LemmaProof:
    """Up to each of its entries, the new log is that of the leader of the entry's term."""
    term = entry_term(NEW_LOG.at(last))
    are_leaders = (_LEADER.has(each, NEW_LOG.at(each)) for each in (last, index))
    return LemmaProof(
        given=And(expr_of(1) <= index, index <= last, last <= NEW_LOG.length),
        steps={"are-leaders": And(PRE.has_leader(_TERM), *are_leaders)},
        shows=And(PRE.is_created(term, last), PRE.leader_log(term).has(index, NEW_LOG.at(index))),
    )
