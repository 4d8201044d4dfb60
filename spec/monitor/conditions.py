"""The language in which a departure states a weaker rule: comparisons of quantities of a step.

It is small on purpose. A departure is judged by exploring the most general server, which leaves out
steps that others make redundant (`spec.most_general.server`). That is sound only for conditions
that cannot tell these steps apart:

- Evidence is only ever an upper bound, so more of it never forbids anything.
- Only a message of the current term can be read, and not its leaderCommit. So old messages stay
  dead, and stronger messages still subsume weaker ones.
- A condition on messages reads only the state in which they are sent, and the request that they
  answer. So they may as well be sent when that request arrives again.
- A claim in a vote message can only allow a commit, whatever the state before. So it may as well
  arrive in a message of its own.
- A truth can only be required, not denied.
- The only number is 0, so no condition names a term or an index beyond the bounds of a search.
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from itertools import product
from typing import Any, Literal, NamedTuple, TypeAlias

from raft_ref import role_name
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    RequestVote,
    RequestVoteReply,
)
from raft_ref.types import NodeState
from spec.extensions.membership.rules import is_direct_change
from spec.observation.observed_step import BARE_ROLES, ObservedStep


class Quantity(NamedTuple):
    """Something that a condition can compare."""

    sort: str
    observes: str
    """As in `spec.rule_forms.Rule`."""
    values: Callable[[ObservedStep], Iterable[object]]
    """One for each message that has it; a quantity of a state has exactly one."""
    needs: Literal["direct_replies", "commit_claims", "even_servers", "configurations"] | None = (
        None
    )
    """The kind of `spec.most_general.scope.Scope` without which it is not explored."""


def _inherited_index(state: NodeState) -> int:
    own = sum(entry.term >= state.current_term for entry in state.log.entries)
    return state.log.last_index - own


def _of_state(
    name: str, sort: str, observes: str, read: Callable[[NodeState], object]
) -> dict[str, Quantity]:
    return {
        f"before.{name}": Quantity(sort, observes, lambda step: [read(step.before.state)]),
        f"after.{name}": Quantity(sort, observes, lambda step: [read(step.after.state)]),
    }


def _of_request(sort: str, read: Callable[[AppendEntries], object]) -> Quantity:
    def values(step: ObservedStep) -> Iterator[object]:
        request = step.received(AppendEntries)
        if request is not None and request.term == step.after.state.current_term:
            yield read(request)

    return Quantity(sort, "current_term log", values)


def _constant(sort: str, value: object) -> Quantity:
    return Quantity(sort, "", lambda _: [value])


def _empty_requests(step: ObservedStep) -> Iterator[int]:
    for each in step.sent(AppendEntries):
        if not each.entries and each.term == step.after.state.current_term:
            yield each.prev_log_index


def _acknowledgements(step: ObservedStep) -> Iterator[AppendEntriesReply]:
    return (each for each in step.sent(AppendEntriesReply) if each.success)


def _acks_answer_request(step: ObservedStep) -> Iterator[bool]:
    request, term = step.received(AppendEntries), step.after.state.current_term
    for each in _acknowledgements(step):
        yield request is not None and (request.source, request.term) == (each.destination, term)


def _grants_are_due(step: ObservedStep) -> Iterator[bool]:
    request, state = step.received(RequestVote), step.after.state
    own = state.log.last_term, state.log.last_index
    for each in step.sent(RequestVoteReply):
        if each.vote_granted:
            yield (
                request is not None
                and (request.source, request.term) == (each.destination, state.current_term)
                and (request.last_log_term, request.last_log_index) >= own
            )


def _commit_is_on_half(step: ObservedStep) -> Iterator[bool]:
    members = step.committing_members
    lacking = (members.voters | members.outgoing) - step.holders(step.after.state.commit_index)
    yield not members.is_quorum(lacking)


def _commit_is_on_old_quorum(step: ObservedStep) -> Iterator[bool]:
    after, index = step.after, step.after.state.commit_index
    old, is_on_append = after.members_at(index - 1), after.evidence.effective_index is None
    is_changing = is_on_append and is_direct_change(old, after.members)
    yield is_changing and old.is_quorum(step.holders(index))


def _commit_term(step: ObservedStep) -> Iterator[int]:
    yield step.after.state.log.term_at(step.after.state.commit_index) or 0


def _is_nonvoter(step: ObservedStep) -> Iterator[bool]:
    yield not any(each.members.is_voter(each.id) for each in (step.before, step.after))


def _candidate_is_nonvoter(step: ObservedStep) -> Iterator[bool]:
    if request := step.received(RequestVote):
        yield not step.before.members.is_voter(request.source)


_Vote: TypeAlias = RequestVote | RequestVoteReply


def _received_votes(step: ObservedStep) -> Iterable[_Vote]:
    vote = step.received(RequestVote) or step.received(RequestVoteReply)
    return [vote] if vote is not None and vote.term == step.after.state.current_term else []


def _sent_votes(step: ObservedStep) -> Iterable[_Vote]:
    return [*step.sent(RequestVote), *step.sent(RequestVoteReply)]


def _of_claims(
    group: str, observes: str, votes: Callable[[ObservedStep], Iterable[_Vote]]
) -> dict[str, Quantity]:
    def indexes(step: ObservedStep) -> Iterator[int]:
        return (each.committed.index for each in votes(step) if each.committed)

    def are_in_log(step: ObservedStep) -> Iterator[bool]:
        claims = (each.committed for each in votes(step) if each.committed)
        return (step.after.state.log.term_at(each.index) == each.term for each in claims)

    return {
        f"{group}.commit_index": Quantity("index", observes, indexes, "commit_claims"),
        f"{group}.commit_is_in_log": Quantity(
            "truth", f"{observes} log", are_in_log, "commit_claims"
        ),
    }


QUANTITIES: Mapping[str, Quantity] = {
    **_of_state("term", "term", "current_term", lambda state: state.current_term),
    **_of_state("vote", "server", "voted_for", lambda state: state.voted_for),
    **_of_state("role", "role", "role", lambda state: role_name(state.role)),
    **_of_state("last_index", "index", "log", lambda state: state.log.last_index),
    **_of_state("last_term", "term", "log", lambda state: state.log.last_term),
    **_of_state("inherited_index", "index", "current_term log", _inherited_index),
    **_of_state("commit_index", "index", "commit_index", lambda state: state.commit_index),
    "request.source": _of_request("server", lambda each: each.source),
    "request.prev_log_index": _of_request("index", lambda each: each.prev_log_index),
    "request.prev_log_term": _of_request("term", lambda each: each.prev_log_term),
    "request.last_index": _of_request(
        "index", lambda each: each.prev_log_index + len(each.entries)
    ),
    "evidence.confirmed_index": Quantity(
        "index", "current_term log", lambda step: [step.after.evidence.confirmed_index]
    ),
    "evidence.highest_commit": Quantity(
        "index", "current_term", lambda step: [step.after.evidence.highest_commit or 0]
    ),
    "commit.term": Quantity("term", "log commit_index", _commit_term),
    "commit.is_on_half": Quantity(
        "truth", "current_term log commit_index", _commit_is_on_half, "even_servers"
    ),
    "commit.is_on_old_quorum": Quantity(
        "truth", "current_term log commit_index", _commit_is_on_old_quorum, "configurations"
    ),
    "sent.match_index": Quantity(
        "index",
        "outputs",
        lambda step: (each.match_index for each in _acknowledgements(step)),
    ),
    "sent.ack_term": Quantity(
        "term", "outputs", lambda step: (each.term for each in _acknowledgements(step))
    ),
    "sent.ack_answers_request": Quantity(
        "truth", "current_term outputs", _acks_answer_request, "direct_replies"
    ),
    "sent.grant_is_due": Quantity(
        "truth", "current_term log outputs", _grants_are_due, "direct_replies"
    ),
    "sent.candidate": Quantity(
        "server", "outputs", lambda step: (each.source for each in step.sent(RequestVote))
    ),
    "sent.leader_commit": Quantity(
        "index", "outputs", lambda step: (each.leader_commit for each in step.sent(AppendEntries))
    ),
    "sent.empty_request_index": Quantity("index", "current_term outputs", _empty_requests),
    **_of_claims("vote", "current_term", _received_votes),
    **_of_claims("sent", "outputs", _sent_votes),
    "sent.commit_message_term": Quantity(
        "term",
        "outputs",
        lambda step: (each.term for each in _sent_votes(step) if each.committed),
        "commit_claims",
    ),
    "nonvoter.self": Quantity("truth", "log", _is_nonvoter, "configurations"),
    "nonvoter.candidate": Quantity("truth", "log", _candidate_is_nonvoter),
    "self": Quantity("server", "", lambda step: [step.after.id]),
    "none": _constant("server", None),
    "true": _constant("truth", True),
    "0": _constant("number", 0),
    **{role: _constant("role", role) for role in BARE_ROLES},
}
"""By name; ``spec/formats/departures.md`` says what each means."""

_OPERATORS: Mapping[str, Callable[[Any, Any], bool]] = {
    "==": operator.eq,
    "!=": operator.ne,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}


class StepCondition(NamedTuple):
    """A comparison of two quantities."""

    left: str
    operator: str
    right: str

    def pairs(self, step: ObservedStep) -> list[tuple[object, object]]:
        """The values that it compares in ``step``."""
        return [*product(QUANTITIES[self.left].values(step), QUANTITIES[self.right].values(step))]

    def accepts(self, pair: tuple[object, object]) -> bool:
        """Whether it is true of these values."""
        return _OPERATORS[self.operator](*pair)

    def __str__(self) -> str:
        return " ".join(self)


@dataclass(frozen=True)
class StepConditions:
    """A conjunction."""

    parts: tuple[StepCondition, ...] = ()

    def __call__(self, step: ObservedStep) -> bool:
        """Whether each part is true of ``step``, which must have all their quantities."""
        return all(
            (pairs := each.pairs(step)) and all(map(each.accepts, pairs)) for each in self.parts
        )

    @cached_property
    def observes(self) -> frozenset[str]:
        """The observations that it needs."""
        return frozenset(each for name in self._names for each in QUANTITIES[name].observes.split())

    @cached_property
    def evidence(self) -> frozenset[str]:
        """The variables of the evidence that it reads."""
        named = (name.partition(".") for name in self._names)
        return frozenset(name for group, _, name in named if group == "evidence")

    @property
    def needs(self) -> frozenset[str]:
        """See `Quantity.needs`."""
        return frozenset(filter(None, (QUANTITIES[name].needs for name in self._names)))

    def without(self, unobserved: frozenset[str]) -> StepConditions:
        """The parts that can be decided without these observations."""
        parts = (each for each in self.parts if not StepConditions((each,)).observes & unobserved)
        return StepConditions(tuple(parts))

    @property
    def _names(self) -> Iterator[str]:
        return (name for each in self.parts for name in (each.left, each.right))


def parse_condition(text: str, groups: tuple[str, ...]) -> StepCondition:
    """The condition in ``text``, which may name constants and the quantities of these ``groups``.

    Raises:
        ValueError: if it is not one.
    """
    words = text.split()
    if len(words) != 3 or words[1] not in _OPERATORS:
        raise ValueError(f"{text!r} must be two quantities around one of {' '.join(_OPERATORS)}")
    left, compared, right = words
    usable = [name for name in QUANTITIES if "." not in name or name.startswith(groups)]
    for name, as_upper_bound in ((left, ">"), (right, "<")):
        if name not in usable:
            raise ValueError(f"{name!r} cannot be used here; use {', '.join(usable)}")
        if name.startswith("evidence.") and not compared.startswith(as_upper_bound):
            raise ValueError(f"{name} can only be an upper bound")
    if left.startswith("sent.") and right.startswith("sent."):
        raise ValueError(f"{text!r} compares two messages; compare each with the state")
    sorts = {QUANTITIES[left].sort, QUANTITIES[right].sort}
    if "truth" in sorts and (compared, right) != ("==", "true"):
        raise ValueError(f"{text!r}: a truth can only be required, by == true")
    is_numeric = sorts <= {"number", "term"} or sorts <= {"number", "index"}
    if not is_numeric and (len(sorts) > 1 or compared not in ("==", "!=")):
        raise ValueError(
            f"{text!r}: {' and '.join(sorted(sorts))} cannot be compared by {compared}"
        )
    return StepCondition(left, compared, right)
