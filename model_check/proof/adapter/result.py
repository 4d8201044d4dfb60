"""The result of proving a Python adapter for one size of cluster.

A *path* is one way through the code for one event. A *goal* is a formula that must hold on each
path: a rule of Raft, or that nothing is raised. A goal that fails is no bug yet, since the solver's
example may be a state that no run reaches. The values here are plain data, so that they can leave
the process of the proof.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple


class CodeLine(NamedTuple):
    """A line of the user's code."""

    file: str
    number: int
    function: str


@dataclass(frozen=True, slots=True)
class ExampleStep:
    """A step on which a goal fails, with numbers as small as the solver finds."""

    server: int
    event: str
    """The adapter's method, such as ``deliver``."""
    state: Mapping[str, Any]
    """The server before the step, as `AdapterServer.state` shows it, but with ``log_length`` in
    place of ``log``."""
    fields: Mapping[str, str]
    """The same in the user's own fields: for example, ``{"n.nxt[2]": "17"}``."""
    source: int | None = None
    kind: str | None = None
    """The kind of the message that is delivered."""
    message: Mapping[str, Any] = field(default_factory=dict)
    """Its fields by the names of Figure 2, but with ``entry_count`` in place of ``entries``."""


@dataclass(frozen=True, slots=True)
class FailedGoal:
    """A rule that is not proved, or an exception that is not excluded."""

    rule: str | None
    """The id of the rule; None for an exception."""
    error: str | None
    """The exception, such as ``IndexError: list index out of range``."""
    example: ExampleStep | None
    """None if the solver has given up."""
    path: tuple[CodeLine, ...]
    """The statements that the step runs, in order."""
    traceback: tuple[CodeLine, ...] = ()
    """For an exception: the calls that lead to it, the outermost first."""


@dataclass(frozen=True, slots=True)
class Refusal:
    """Code or a value that the proof cannot follow."""

    what: str
    """Such as ``a call of socket.sendto``."""
    remedy: str
    """A sentence that says how to rewrite it."""
    line: CodeLine | None
    is_of_code: bool = True
    """False if the prover has followed the code, but not to the result that Python gives. A bug may
    hide there, so a search for a run is worth its time."""


@dataclass(frozen=True, slots=True)
class Threshold:
    """A number that the code compares an unknown with, or divides one by, such as a batch size."""

    value: int
    fields: tuple[str, ...]
    """The user's fields in the comparison, such as ``len(message.recs)``."""
    line: CodeLine


@dataclass(frozen=True, slots=True)
class SizeProof:
    """The proof for one number of servers."""

    name: str
    """The name that the adapter gives to `serve`."""
    servers: int
    fixed_servers: int | None = None
    """The only size that the adapter allows. If that is not `servers`, nothing was tried."""
    failed: tuple[FailedGoal, ...] = ()
    """One for each rule, and for each line that raises."""
    refusals: tuple[Refusal, ...] = ()
    uncovered: tuple[str, ...] = ()
    """The adapter's features that the proof leaves out, such as ``reads``."""
    assumptions: tuple[str, ...] = ()
    """What the proof trusts about this adapter, each as a sentence."""
    unshown: tuple[str, ...] = ()
    """The parts that the adapter does not show, so that nothing is claimed about them."""
    inputs: tuple[str, ...] = ()
    """The settings, environment variables and files for whose present values the proof holds."""
    suspects: tuple[CodeLine, ...] = ()
    """The lines that are most particular to the failing paths, the likeliest first."""
    thresholds: tuple[Threshold, ...] = ()
    commands: tuple[str, ...] = ()
    """The texts that the code compares commands with."""
    rules: tuple[str, ...] = ()
    """The ids of the rules that were goals."""
    invariants: tuple[str, ...] = ()
    """The inferred invariants, in the user's fields."""
    paths: int = 0
    """The number of paths that were not shown to be impossible."""
    goals: int = 0
    replayed: int = 0
    """The number of paths that have ended alike in plain Python. A proof needs all."""
    real_steps: int = 0
    """The number of steps of real runs that were found on a proved path."""
    highest_term: int = 0
    longest_log: int = 0
    """The largest numbers before those steps."""
    processor_seconds: float = 0

    @property
    def is_refused(self) -> bool:
        """Whether the code must change before the prover can judge it."""
        return any(each.is_of_code for each in self.refusals)

    @property
    def holds(self) -> bool:
        """Whether all goals hold. That says nothing of the `uncovered` features."""
        return self.fixed_servers in (None, self.servers) and not (self.failed or self.refusals)
