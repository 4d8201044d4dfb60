"""States, as formulas for a solver, the rules that the proof of safety does not rely on.

`spec.proof` has a formula only for each rule that Raft's safety needs. But ``raft-ref prove core``
shows that the core obeys the other rules too, such as "entries are applied in order". Each function
here takes a symbolic step or output of the core, and returns the condition that it obeys one of
them. `goals` adds these to the goals of each case.
"""

from dataclasses import replace

from model_check.proof.core.cases import InterpretedCase
from model_check.proof.core.views import (
    ServerView,
    for_outputs,
    if_a,
    is_a,
    kinds_of,
    optional,
    part,
    term,
)
from model_check.proof.interpreter.sequences import for_each, has_elements, part_length
from model_check.proof.interpreter.terms import TRUE, Sym, conjunction, ite, term_of
from model_check.proof.interpreter.values import Stretch, SymObject, SymSequence, SymValue
from raft_ref import events
from raft_ref.messages import AppendEntries, AppendEntriesReply, ConflictHint, InstallSnapshot
from raft_ref.types import Follower, Leader


def has_well_formed_hint(output: SymObject) -> Sym:
    """The part of MESSAGE-WELL-FORMED on conflict hints, which the rule's guard leaves out."""
    reply = output.fields.get("message")
    if not isinstance(reply, SymObject) or reply.kind is not AppendEntriesReply:
        return TRUE

    def is_well_formed(hint: SymObject) -> Sym:
        has_term, number = optional(part(hint, "term"))
        is_term = (number >= 1) & (number <= term(reply, "term"))
        return ~term(reply, "success") & (term(hint, "index") >= 1) & has_term.implies(is_term)

    return if_a(part(reply, "hint"), ConflictHint, is_well_formed)


def applies_in_order(step: InterpretedCase) -> Sym:
    """Whether the outputs advance the state machine from the old to the new ``last_applied``, entry
    by entry or by the log's snapshot, and answer a read only from what is applied by then."""
    before, after = step.before, step.after
    # A restart may keep the state machine, or begin again at the snapshot. ``last`` follows the
    # last applied index through the outputs. A `Stretch` is any number of them.
    starts_anew = term_of(step.event.kind is events.Restart) & (
        step.config.on_apply | ~after.applied.equals(before.applied)
    )
    last = ite(starts_anew, before.base, before.applied)
    checks = []
    for each in step.outputs.parts:
        alone = SymSequence((each,))
        if isinstance(each, Stretch) and _is_run_of_applies(each):
            assert each.span is not None
            is_next = term(each.value, "index").equals(last + 1 + each.key - each.span[0])
            whole = replace(each, when=has_elements(alone), value=each.when & is_next)
            checks.append(for_each(SymSequence((whole,)), term))
            last += part_length(whole)
        elif isinstance(each, Stretch):
            checks.append(for_outputs(alone, lambda it, last=last: _is_passive(it, last)))  # type: ignore[misc]
        else:
            results = [(when, *_applied(it, last, after)) for when, it in kinds_of(each.value)]
            for when, is_allowed, following in results:
                checks.append((each.when & when).implies(is_allowed))
                last = ite(each.when & when, following, last)
    return conjunction(checks) & last.equals(after.applied)


def _is_run_of_applies(outputs: Stretch) -> bool:
    is_in_order = outputs.span is not None and outputs.rank is None
    return is_in_order and getattr(outputs.value, "kind", None) is events.Apply


def _is_passive(output: SymObject, last: Sym) -> Sym:
    """Whether an output applies nothing, and answers no read beyond the index ``last``."""
    if output.kind is events.ReadReady:
        return term(output, "index") <= last
    return term_of(output.kind not in (events.Apply, events.Restore))


def _applied(output: SymObject, last: Sym, after: ServerView) -> tuple[Sym, Sym]:
    """Whether an output may follow once ``last`` is applied; and the last index applied then."""
    if output.kind is events.Apply:
        return term(output, "index").equals(last + 1), last + 1
    if output.kind is events.Restore:
        index = term(output, "index")
        is_base = index.equals(after.base) & term(output, "term").equals(after.base_term)
        return is_base & (last <= index), index
    return _is_passive(output, last), last


def redirects_to_leader(step: InterpretedCase) -> Sym:
    """Whether a follower keeps its known leader, or learns a leader from a request of its term; and
    whether clients are redirected only to that leader, or by a leader to itself."""
    message = step.message
    before = step.before
    after = step.after

    def is_known(named: SymValue) -> Sym:
        is_some, server = optional(named)

        def knew(follower: SymObject) -> Sym:
            had_one, earlier = optional(part(follower, "leader"))
            return had_one & earlier.equals(server) & before.term.equals(after.term)

        is_leader = is_a(before.role, Follower) & if_a(before.role, Follower, knew)
        is_leader |= is_a(after.role, Leader) & server.equals(step.config.id)
        if message is not None and message.kind in (AppendEntries, InstallSnapshot):
            is_current = term(message, "term").equals(after.term)
            is_leader |= is_current & term(message, "source").equals(server)
        return is_some.implies(is_leader)

    names = for_outputs(
        step.outputs,
        lambda it: if_a(it, events.NotLeader, lambda each: is_known(part(each, "leader"))),
    )
    return names & if_a(after.role, Follower, lambda each: is_known(part(each, "leader")))
