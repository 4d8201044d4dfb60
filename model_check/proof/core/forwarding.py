"""Follower reads in one step: they are reduced to reads at the leader (dissertation §6.4).

Take a read that begins at a server F, and let K be the lowest number above those of all requests
that F has sent by then. The goals here say:

1. F answers the read with at least the index of a reply that it has got, with a number from K on.
   The rules on all reads add that it has applied the entries up to its answer.
2. A leader sends F such a reply only if a request of F with a number from K on has arrived. The
   index is high enough for a confirmed read of its own that began when the first of these arrived.

That request was sent after the read at F had begun. So the leader's read began later still, and
LinearizableReads holds for both. In the proof of the rules, F drops its read, and the leader has
one more. The second goal is proved for one unknown F and K, and so for all.

The goals read ghost variables, the *evidence*, which has "last_request" only with follower reads:

- ``last_request`` is the highest number of a request that the server has sent.
- ``read_request`` is that number when a read began. ``read_given`` is the lowest index in a reply
  to a later request, if ``read_has_index``.
- ``asked_...`` describes the leader's further read, for the request of F.
"""

from collections.abc import Iterator
from functools import cache, partial

from model_check.proof.core.configurations import has_quorum
from model_check.proof.core.evidence import OwnEvidence, with_values
from model_check.proof.core.leases import confirms_reads
from model_check.proof.core.views import (
    ConfigView,
    ServerView,
    StepView,
    for_outputs,
    if_a,
    is_a,
    items,
    kinds_of,
    optional,
    part,
    table,
    term,
)
from model_check.proof.interpreter.binders import for_all
from model_check.proof.interpreter.sequences import for_each, has_elements
from model_check.proof.interpreter.terms import (
    FALSE,
    SERVERS,
    ZERO,
    Sym,
    SymFunction,
    ite,
    maximum,
    minimum,
)
from model_check.proof.interpreter.values import (
    OutsideSubset,
    Stretch,
    SymObject,
    SymValue,
    options_of,
)
from raft_ref import events
from raft_ref.messages import ReadIndex, ReadIndexReply
from raft_ref.types import Follower, Forwarding, Leader

_FOLLOWER = SymFunction("the follower F", is_ghost=True)()
_NUMBER = maximum(SymFunction("the number K", is_ghost=True)(), ZERO + 1)


def _is_watched(follower: Sym, number: Sym) -> Sym:
    """Whether a request is from F, with a number from K on."""
    return follower.equals(_FOLLOWER) & (number >= _NUMBER)


def _last_request(server: ServerView) -> Sym:
    """The number of its last request, by its state; 0 if it has none."""
    number = ZERO
    for when, each in options_of(part(server.value, "forwarding")):
        number = number if each is None else ite(when, term(each, "last_request"), number)
    return number


# --- evidence ------------------------------------------------------------------------------------


def at_start(step: StepView, evidence: OwnEvidence) -> OwnEvidence:
    """The evidence once the step's read has begun, or its message has arrived."""
    if step.event is None or "last_request" not in evidence:
        return evidence
    event = step.event
    message = step.event.fields.get("message")
    last, has_index, index = (evidence[f"read_{it}"] for it in ("request", "has_index", "given"))
    if event.kind is events.ReadRequest:
        is_own = term(event, "id").equals
        was_led = evidence["read_began_at_leader"]
        leads = is_a(step.before.role, Leader)
        return {
            **evidence,
            "read_request": cache(lambda it: ite(is_own(it), evidence["last_request"](), last(it))),
            "read_has_index": cache(lambda it: ~is_own(it) & has_index(it)),
            "read_began_at_leader": cache(lambda it: ite(is_own(it), leads, was_led(it))),
        }
    if isinstance(message, SymObject) and message.kind is ReadIndexReply:
        number = term(message, "id")
        given = term(message, "index")

        def lowest(read: Sym) -> Sym:
            new = ite(has_index(read), minimum(index(read), given), given)
            return ite(last(read) < number, new, index(read))

        is_given = cache(lambda it: has_index(it) | (last(it) < number))
        return {**evidence, "read_has_index": is_given, "read_given": cache(lowest)}
    if isinstance(message, SymObject) and message.kind is ReadIndex:
        return _with_request(step, message, evidence)
    return evidence


def _with_request(step: StepView, request: SymObject, evidence: OwnEvidence) -> OwnEvidence:
    """The actions ``begin-read`` and ``check-lease``, for the leader's further read."""
    was_pending = evidence["asked_is_pending"]()
    arrives = _is_watched(term(request, "source"), term(request, "id"))
    is_pending = was_pending | (arrives & is_a(step.before.role, Leader))
    by_lease = is_pending & confirms_reads(step.config, step.before, evidence)
    return with_values(
        evidence,
        asked_is_pending=is_pending,
        asked_round=ite(was_pending, evidence["asked_round"](), evidence["sent_round"]()),
        asked_is_confirmed=evidence["asked_is_confirmed"]() | by_lease,
    )


def at_end(step: StepView, evidence: OwnEvidence) -> OwnEvidence:
    """The evidence after the step's requests; and after ``check-read`` or ``drop-read`` for the
    leader's further read."""
    if "last_request" not in evidence:
        return evidence
    config = step.config
    last = evidence["last_request"]()
    for each in step.outputs.parts:
        for when, output in kinds_of(each.value):
            sent = output.fields.get("message")
            if isinstance(sent, SymObject) and sent.kind is ReadIndex:
                if isinstance(each, Stretch):
                    raise OutsideSubset("a step that sends any number of ReadIndex")
                last = ite(each.when & when, maximum(last, term(sent, "id")), last)
    is_pending = evidence["asked_is_pending"]() & step.leads
    old = evidence["asked_round"]()
    acknowledged = evidence["acknowledged_round"]
    confirms = has_quorum(
        config, step.counting, lambda it: it.equals(config.id) | (old < acknowledged(it))
    )
    is_confirmed = is_pending & (evidence["asked_is_confirmed"]() | confirms)
    return with_values(
        evidence, last_request=last, asked_is_pending=is_pending, asked_is_confirmed=is_confirmed
    )


# --- goals ---------------------------------------------------------------------------------------


def is_forwarded(answer: SymObject, evidence: OwnEvidence) -> Sym:
    """Whether an output is an answer as the first goal has it. The rules on reads at a leader bind
    all others."""
    if answer.kind is not events.ReadReady or "last_request" not in evidence:
        return FALSE
    read = term(answer, "id")
    return evidence["read_has_index"](read) & (
        evidence["read_given"](read) <= term(answer, "index")
    )


def replies_as_it_reads(step: StepView, evidence: OwnEvidence) -> Sym:
    """The second goal, with the evidence after the step."""
    least = maximum(evidence["led_commit_index"](), evidence["inherited_index"]())

    def may_reply(reply: SymObject) -> Sym:
        may_answer = evidence["asked_is_confirmed"]() & (least <= term(reply, "index"))
        return _is_watched(term(reply, "destination"), term(reply, "id")).implies(may_answer)

    return for_outputs(
        step.outputs, lambda it: if_a(it.fields.get("message"), ReadIndexReply, may_reply)
    )


def keeps_number(config: ConfigView, crashed: ServerView, new: ServerView) -> Sym:
    """Whether a restart keeps the number that the driver gives it, and no read."""
    own = part(new.value, "forwarding")
    is_idle = if_a(own, Forwarding, lambda it: ~has_elements(items(it, "waiting")))
    is_kept = is_idle & (_last_request(crashed) <= _last_request(new))
    return ite(config.has("follower_reads"), is_kept, ~is_a(own, Forwarding))


# --- invariants ----------------------------------------------------------------------------------


def forwarding_invariant(
    config: ConfigView, server: ServerView, evidence: OwnEvidence
) -> Iterator[tuple[str, Sym]]:
    """The parts of the local invariant for follower reads, but that their ids are distinct."""
    own = part(server.value, "forwarding")
    sent = evidence["last_request"]()

    def is_pending(read: SymValue) -> Sym:
        name = term(read, "id")
        number = term(read, "request")
        has_index, index = optional(part(read, "index"))
        is_given = evidence["read_has_index"](name) & (evidence["read_given"](name) <= index)
        is_later = (evidence["read_request"](name) < number) & (number >= 1)
        is_own = evidence["read_is_pending"](name) & ~evidence["read_began_at_leader"](name)
        return is_own & is_later & (number <= _last_request(server)) & has_index.implies(is_given)

    def knows_peer(follower: SymObject) -> Sym:
        has_leader, leader = optional(part(follower, "leader"))
        return has_leader.implies(config.is_peer(leader) & (server.term >= 1))

    yield "no request has a later number", (sent >= 0) & (sent <= _last_request(server))
    yield (
        "forwarded reads are pending",
        if_a(own, Forwarding, lambda it: for_each(items(it, "waiting"), is_pending)),
    )
    yield "a follower's leader is a peer", if_a(server.role, Follower, knows_peer)
    yield "a leader's reads began at it", _began_at_leader(server, evidence)
    is_asked = evidence["asked_is_pending"]()
    is_led = is_asked.implies(is_a(server.role, Leader))
    yield "only a leader is asked", is_led & evidence["asked_is_confirmed"]().implies(is_asked)
    for name, holds in (("waiting", _have_arrived), ("served", _were_confirmed)):
        own_holds = partial(holds, config, server, evidence)
        yield f"a leader's {name} requests have arrived", if_a(server.role, Leader, own_holds)


def _began_at_leader(server: ServerView, evidence: OwnEvidence) -> Sym:
    def holds(read: SymValue) -> Sym:
        return evidence["read_began_at_leader"](term(read, "id"))

    return if_a(server.role, Leader, lambda it: for_each(items(it, "reads", "waiting"), holds))


def _have_arrived(
    config: ConfigView, _: ServerView, evidence: OwnEvidence, leader: SymObject
) -> Sym:
    """Whether the leader's further read is pending for each watched request that waits."""
    last = term(leader, "reads", "round")
    confirmed = term(leader, "reads", "confirmed")
    is_pending = evidence["asked_is_pending"]()
    is_confirmed = evidence["asked_is_confirmed"]()
    began = evidence["asked_round"]()

    def waits(asked: SymValue) -> Sym:
        follower, request, number = (term(asked, it) for it in ("follower", "request", "round"))
        is_open = is_confirmed | ((began < number) & (confirmed < number))
        is_shown = _is_watched(follower, request).implies(is_pending & is_open)
        return config.is_peer(follower) & (request >= 1) & is_shown

    return is_pending.implies(began <= last) & for_each(items(leader, "reads", "asked"), waits)


def _were_confirmed(
    config: ConfigView, server: ServerView, evidence: OwnEvidence, leader: SymObject
) -> Sym:
    """Whether the leader's further read could be answered, if it has served a watched request."""
    may_answer = evidence["asked_is_confirmed"]() & (evidence["inherited_index"]() <= server.commit)
    served = table(leader, "reads", "served")

    def holds(follower: Sym) -> Sym:
        is_shown = _is_watched(follower, term(served.at(follower))).implies(may_answer)
        return served.has(follower).implies(config.is_peer(follower) & is_shown)

    return for_all(SERVERS, holds)


def is_normal(server: ServerView) -> Sym:
    """Whether the unknown for the last request that was served is 0 where there is none. No result
    depends on that value, so it may be assumed. It spares solvers an induction over a loop."""

    def holds(leader: SymObject) -> Sym:
        served = table(leader, "reads", "served")
        return for_all(SERVERS, lambda it: served.has(it) | term(served.at(it)).equals(0))

    return if_a(server.role, Leader, holds)


def within_step(
    start: ServerView, server: ServerView, evidence: OwnEvidence
) -> Iterator[tuple[str, Sym]]:
    """What holds between the stages of a step that has begun in the state ``start``."""
    had_one, has_one = (is_a(part(it.value, "forwarding"), Forwarding) for it in (start, server))
    yield "the numbers of requests are kept", had_one.implies(has_one)
    yield "the reads that a leader drops began at it", _began_at_leader(start, evidence)
