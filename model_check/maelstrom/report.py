"""The result of ``raft-ref maelstrom``, which it also writes as JSON.

The docstrings are also the descriptions in the JSON schema.
"""

from collections.abc import Mapping, Sequence
from typing import Literal

from msgspec import field

from model_check.findings.controls import ControlResult
from model_check.linearizability.judging import VerdictOnHistory
from model_check.output.report import Count, Report, ReportPart
from model_check.wire.report import WireVerdict

type MaelstromVerdictName = Literal[
    "violates", "not-linearizable", "node-failed", "inconclusive", "conforms"
]
"""The possible verdicts, from the worst to the best."""


class NodeFailurePart(ReportPart, frozen=True, kw_only=True):
    """A node has not started, has ended, or has broken Maelstrom's protocol."""

    node: str
    reason: str
    output: str
    """The beginning of the offending line of standard output; empty if there is no such line."""
    stderr: Sequence[str]
    """The last lines of standard error, unless standard output is at fault."""


class ClientsVerdict(ReportPart, frozen=True, kw_only=True):
    """Whether the clients' history is linearizable. `raft-ref linearizable FILE` gives details."""

    file: str
    """The file with the history."""
    verdict: VerdictOnHistory
    explanation: str
    details: Sequence[str] = ()
    """If it is not linearizable, the lines that users are shown."""


class MaelstromRunPart(ReportPart, frozen=True, kw_only=True):
    """One run of a new cluster."""

    verdict: MaelstromVerdictName
    reason: str
    seed: Count
    nodes: Count
    seconds: float = 0
    directory: str
    """The directory with the log of all messages, the Raft messages among them (the wire), the
    clients' history, and each node's standard error."""
    wire: WireVerdict | None = None
    """The verdict on the recorded messages. Null, like the history, if the nodes have not
    started."""
    fields: str | None = None
    """The file that maps the nodes' field names to Raft's, for --fields; null if none is needed."""
    history: ClientsVerdict | None = None
    failure: NodeFailurePart | None = None
    operations: Mapping[str, Count] = field(default_factory=dict)
    """The number of client operations with each outcome."""
    messages: Mapping[str, Count] = field(default_factory=dict)
    """The numbers of messages between nodes that were sent, late and lost."""
    faults: Mapping[str, Count] = field(default_factory=dict)
    """For each kind of injected fault, how often it had its intended effect on the cluster."""
    scenes: Mapping[str, Count] = field(default_factory=dict)
    """For each scripted situation, how often it was brought about."""
    served: Sequence[str] = ()
    """The types of client requests that have got a result."""
    hints: Sequence[str] = ()
    """Patterns in the answers to clients that suggest a bug, but prove no violation."""
    notes: Sequence[str] = ()
    """Remarks on how the run went and was read, such as an overloaded link."""


class MaelstromReport(Report, frozen=True, kw_only=True):
    """The verdict of `raft-ref maelstrom`."""

    command: Literal["maelstrom"] = "maelstrom"
    verdict: MaelstromVerdictName
    """The worst verdict of all runs. The runs end at the first violation or failed node."""
    reason: str
    node: Sequence[str]
    """The command that starts a node."""
    runs: Sequence[MaelstromRunPart]
    shown: Count
    """The position in `runs` of the run that has this verdict, from 0."""
    controls: Sequence[ControlResult] = ()
    """Whether the checks noticed the damage that was done on purpose to the record of a run. Empty
    unless all runs conform."""
