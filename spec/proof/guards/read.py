"""The rules on reads by index (§8; dissertation §6.4) as formulas, for the proof of safety.

Each *guard* says that a symbolic step obeys the rule of the same name in
`spec.extensions.reads.rules`.
"""

from spec.proof.logic.formulas import And, Equal, Expr, If, Implies, Or
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import APPEND_ENTRIES_REPLY, message_round


def read_leader(step: SymbolicStep) -> Expr:
    return Implies(_answers(step), step.evidence.read.has_led)


def read_own_term(step: SymbolicStep) -> Expr:
    read = step.evidence.read
    return Implies(And(_answers(step), read.has_led), read.inherited_index <= step.output.index)


def read_index(step: SymbolicStep) -> Expr:
    return Implies(_answers(step), step.evidence.read.commit_index <= step.output.index)


def read_confirmed(step: SymbolicStep) -> Expr:
    read = step.evidence.read
    return Implies(And(_answers(step), read.has_led), read.is_confirmed)


def read_round(step: SymbolicStep) -> Expr:
    number = message_round(step.output.message)
    is_received = And(
        Or(Equal(number, 0), step.sends_current_term), number <= step.evidence.received_round
    )
    return Implies(step.sends(APPEND_ENTRIES_REPLY), is_received)


def read_applied(step: SymbolicStep) -> Expr:
    index = step.output.index
    last = step.evidence.last_applied
    applied = If(Equal(last, 0), step.evidence.ever_applied, last)
    return Implies(step.output.is_answer, Or(index <= applied, index <= step.after.log.base))


def _answers(step: SymbolicStep) -> Expr:
    return And(step.output.is_answer, step.evidence.read.is_pending)
