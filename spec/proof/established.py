"""Gives the inductive proofs of Raft's safety to the modules that prove further facts from them.

`clients`, `leases` and `on_apply` each add a few claims, which the proof of raft-ref's own code
needs. They reuse the invariants and the actions of the proofs returned here.
"""

from collections.abc import Iterator

from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.induction import Induction
from spec.proof.obligations import Theory


def established(*, with_changes: bool) -> Iterator[Induction]:
    """`spec.proof`; ``with_changes``, also `spec.proof.extended`.

    The proof of the core has synchronous disks, so its servers never take the action ``crash``.
    """
    yield Theory().induction()
    if with_changes:
        actions = tuple(each for each in EXTENDED_ACTIONS if each.name != "crash")
        yield ExtendedTheory(actions=actions).induction()
