"""What the outputs of a step promise to clients and to the driver, beyond the rules.

`raft_ref.events` states these promises. `spec.proof.clients` leads from the goals on one step to
the cluster: the entry that `Appended` names is the request's, and a refused request is in no log.
"""

from collections.abc import Iterator
from dataclasses import replace

from model_check.proof.core.cases import InterpretedCase
from model_check.proof.core.configurations import is_configuration, is_joint, members_in
from model_check.proof.core.views import for_outputs, if_a, is_a, part, term
from model_check.proof.interpreter.binders import for_all
from model_check.proof.interpreter.comparison import equal
from model_check.proof.interpreter.sequences import for_each, length
from model_check.proof.interpreter.terms import FALSE, INDEXES, Sym, disjunction, term_of
from model_check.proof.interpreter.values import SymObject, sequence
from raft_ref import events
from raft_ref.messages import InstallSnapshot
from raft_ref.types import Entry, Leader, NodeState

_WRITES = (events.ClientRequest, events.ChangeRequest)
_REFUSALS = (events.NotLeader, events.ChangeRefused)


def client_goals(step: InterpretedCase) -> Iterator[tuple[str, Sym]]:
    """The promises of a step, each with its statement."""
    yield "only a request is answered, and only once", _answers_once(step)
    yield "Appended names a new entry with the request", _names_its_entry(step)
    yield "a leader appends a request only if it answers Appended", _appends_what_it_names(step)
    yield "the log's base is the driver's snapshot", _follows_snapshots(step)


def _answers_once(step: InterpretedCase) -> Sym:
    answers = (
        replace(each, when=each.when & is_a(each.value, events.Appended, *_REFUSALS))
        for each in step.outputs.parts
    )
    return length(sequence(answers)) <= int(step.event.kind in _WRITES)


def _names_its_entry(step: InterpretedCase) -> Sym:
    before = step.before
    after = step.after
    request = step.event.fields
    is_change = step.event.kind is events.ChangeRequest

    def holds(answer: SymObject) -> Sym:
        if step.event.kind not in _WRITES:
            return FALSE
        index = term(answer, "index")
        own = term(answer, "term")
        entry = after.entry(index)
        is_new = is_a(after.role, Leader) & (before.last < index) & after.covers(index)
        has_command = equal(part(entry, "payload"), None if is_change else request["command"])
        has_members = equal(part(entry, "members"), request["members"] if is_change else None)
        return is_new & term(entry, "term").equals(own) & has_command & has_members

    return for_each(step.outputs, lambda each: if_a(each, events.Appended, holds))


def _appends_what_it_names(step: InterpretedCase) -> Sym:
    """A leader may append a no-op by itself, and with auto-leave end a joint configuration. The
    rules say that no other server appends what it has not received."""
    config = step.config
    before = step.before
    after = step.after
    may_leave = config.has("auto_leave")
    if config.may_change:
        may_leave &= is_joint(members_in(config, before.log, before.last))

    def holds(index: Sym) -> Sym:
        entry = after.entry(index)
        # A new entry that no Appended names must be one that the leader adds by itself.
        is_own = equal(part(entry, "payload"), None) & is_configuration(entry).implies(may_leave)
        is_unnamed = for_each(
            step.outputs,
            lambda each: if_a(each, events.Appended, lambda it: ~term(it, "index").equals(index)),
        )
        return ((before.last < index) & after.covers(index) & is_unnamed).implies(is_own)

    return is_a(after.role, Leader).implies((after.base <= before.last) & for_all(INDEXES, holds))


def _follows_snapshots(step: InterpretedCase) -> Sym:
    """The core never sees the data of a snapshot. So the base may move only to a snapshot that the
    driver has stored or received, and only that one may be loaded or sent."""
    before = step.before
    after = step.after
    message = step.message
    is_received = message is not None and message.kind is InstallSnapshot
    given = [term(message, "last_included_index")] if is_received else []
    given += [term(step.event, "index")] if step.event.kind is events.Compact else []
    stays = after.base.equals(before.base)
    is_given = disjunction(map(after.base.equals, given))

    def holds(output: SymObject) -> Sym:
        if output.kind is events.Restore:
            return term_of(is_received) & ~stays
        sent = output.fields.get("message")
        return if_a(
            sent, InstallSnapshot, lambda it: term(it, "last_included_index").equals(after.base)
        )

    return (stays | is_given) & for_outputs(step.outputs, holds)


def wrong_answer(before: NodeState, event: object, taken: events.Transition) -> str | None:
    """How a real step misleads its client; None if it does not. No proof depends on this."""
    if not isinstance(event, _WRITES):
        return None
    log = taken.state.log
    last = before.log.last_index
    is_change = isinstance(event, events.ChangeRequest)
    asked = (None, event.members) if is_change else (event.command, None)  # type: ignore[union-attr]

    def is_asked(entry: Entry | None) -> bool:
        return entry is not None and (entry.payload, entry.members) == asked

    for answer in taken.outputs:
        if isinstance(answer, _REFUSALS) and any(map(is_asked, log.between(last, log.last_index))):
            return f"the request is refused with {answer}, and yet appended"
        if isinstance(answer, events.Appended):
            if not is_asked(log.entry_at(answer.index)) or log.term_at(answer.index) != answer.term:
                return f"the answer is {answer}, but no such entry has the request"
            if answer.index <= last:
                return f"the answer is {answer}, but that entry is an earlier request's"
    return None
