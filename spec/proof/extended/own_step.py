"""The starting point from which each action of the extended proof describes its step.

An action is one atomic change of an arbitrary server, ``SERVER``, from the cluster's state ``PRE``.
Most change one thing, and neither write to the disk nor let a message leave. So `with_disk` adds
the server's members and an idle disk to a step of the basic proof, and `UNCHANGED` is the step in
which nothing happens at all.
"""

from dataclasses import replace

from spec.proof.actions.action import SERVER, step_to
from spec.proof.extended.state import PRE, log_members
from spec.proof.extended.step import ANY_EXTENDED_STEP, ExtendedStep, MembersAt, extended_step
from spec.proof.logic.formulas import FALSE, Expr, constant
from spec.proof.step import SymbolicStep

EFFECTIVE = constant("effective_index", "Int")
"""The effective index during an action. It is no part of the state: an action that counts servers
may do so by any index with `ExtendedStep.may_count`."""

NO_WRITE = replace(ANY_EXTENDED_STEP.write, is_submitted=FALSE)
NOTHING_LEAVES = replace(ANY_EXTENDED_STEP.leaving, is_leaving=FALSE)


def own_members(index: Expr) -> Expr:
    """The members that the log of `SERVER` defines as of an index, in `PRE`."""
    return log_members(SERVER, index)


def with_disk(step: SymbolicStep, members_after: MembersAt = own_members) -> ExtendedStep:
    """A step of `SERVER`, in which its disk does nothing and no message leaves."""
    return extended_step(
        step,
        members_before=own_members,
        members_after=members_after,
        effective_before=EFFECTIVE,
        effective_after=EFFECTIVE,
        durable=PRE.durable(SERVER),
        write=NO_WRITE,
        leaving=NOTHING_LEAVES,
    )


UNCHANGED = with_disk(step_to(PRE.server(SERVER)))
"""The step in which nothing changes at `SERVER`."""
