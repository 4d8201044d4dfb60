"""`Variant`: what a user's file declares about its change of Raft.

The file that ``--core`` or ``--mutant`` names binds one to the name ``variant``. New classes of
messages, and subclasses of states, roles, entries and messages, need no declaration. The rules of
Raft take a new message to say nothing about votes, logs or commits.

Timers, properties, ``bound`` and ``stored`` may tell servers apart, so a search of a variant with
any of them uses no symmetry.

Each `Variant` is noted in `DECLARATIONS` when it is made, so that the checker can refuse code that
declares one which is not in use.
"""

import os
import sys
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from traceback import walk_stack
from typing import TYPE_CHECKING, Any, NamedTuple

from raft_ref import Entry, NodeId, NodeState

if TYPE_CHECKING:  # only a variant that states formulas loads the proof
    from spec.proof.logic.formulas import Expr
    from spec.proof.state import ClusterState
    from spec.proof.step import SymbolicStep


@dataclass(frozen=True, slots=True, kw_only=True)
class Variant:
    """The additions of a variant of Raft that its step function does not show."""

    initial: NodeState | None = None
    """A server's first state, if that has fields of the variant's own."""
    timers: Sequence[Hashable] = ()
    """The variant's own events, as instances of frozen dataclasses. Each may occur at any server at
    any time. One that extends `ElectionTimeout` or `HeartbeatTimeout` has the rules and bounds of
    that timer."""
    properties: Sequence[Callable[..., bool]] = ()
    """Functions that must always return True. The names of a function's parameters say what it
    judges: ``state``; ``state`` and ``other``; ``states``; or ``before``, ``event``, ``after`` and
    ``outputs``. One that has the name of a built-in property, as ``log_matching`` has, replaces it.
    """
    bound: Callable[[NodeState], bool] | None = None
    """Whether a search may take a server into a state. It keeps a counter of the variant finite.
    Random runs ignore it."""
    stored: Callable[[NodeId, Entry], Entry] | None = None
    """The part of an entry that a server stores, if some store less than all, as a witness does.
    A leader may send a server just that part."""
    without: Sequence[str] = ()
    """What the variant gives up: names of features, or ``Progress``. The plan of ``check`` leaves
    these out, and says so."""
    rules: Mapping[str, Callable[[SymbolicStep], Expr]] = field(default_factory=dict, hash=False)
    """By the id of a rule: the function that states the variant's own rule in its place, as a
    formula on a step. `spec.proof.guards` has those of Raft."""
    invariants: Sequence[Callable[[ClusterState], Expr]] = ()
    """Formulas on the cluster's state that help to prove the ``rules``. They are proved too."""
    servers: int | Sequence[int] = ()
    """The number of servers for which the variant is meant, or several numbers; by default, any."""
    lineage: tuple[str, ...] = field(default=(), compare=False, repr=False)
    """The file and line of each variant from which `dataclasses.replace` has made this one, and
    then its own. Do not give it."""

    def __post_init__(self) -> None:
        # The first two frames are of this method and of `__init__`.
        stack = [*walk_stack(sys._getframe(2))]
        frame, line = next(it for it in stack if it[0].f_globals.get("__name__") not in _COPIERS)
        place = f"{os.path.abspath(frame.f_code.co_filename)}:{line}"
        object.__setattr__(self, "lineage", (*self.lineage, place))
        loading = tuple(it.f_globals for it, _ in stack if it.f_code.co_name == "<module>")
        DECLARATIONS.append(Declaration(self, loading))

    @property
    def place(self) -> str:
        """The file and line that declare it."""
        return self.lineage[-1]


class Declaration(NamedTuple):
    """The making of a `Variant`."""

    variant: Variant
    modules: tuple[Mapping[str, Any], ...]
    """The globals of the modules that were being loaded at that moment."""


DECLARATIONS: list[Declaration] = []
"""All of this process, in order."""
_COPIERS = ("dataclasses", "copy")
