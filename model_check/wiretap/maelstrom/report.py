"""The result of ``raft-ref maelstrom``, which it also writes as JSON.

That command runs several clusters of Raft nodes under network faults. Each run gets two checks: its
recorded messages (the *wire*) against Raft's rules, and its clients' history for linearizability.
The docstrings are also the descriptions in the JSON schema.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Literal, TypeAlias

from msgspec import field

from model_check.linearizability.judging import VerdictOnHistory
from model_check.present.json.report import Count, Report, ReportPart
from model_check.wiretap.report import WireVerdict

NodesWord: TypeAlias = Literal[
    "violates", "not-linearizable", "node-failed", "inconclusive", "conforms"
]
"""The possible verdicts, from the worst to the best."""


class NodeFailurePart(ReportPart, frozen=True, kw_only=True):
    """A node has not started, has ended, or has broken the protocol."""

    node: str
    reason: str
    output: str
    """The beginning of the line of standard output that is at fault, if one is."""
    stderr: Sequence[str]
    """The last lines of standard error, unless standard output is at fault."""


class ClientsVerdict(ReportPart, frozen=True, kw_only=True):
    """The verdict on the history of the clients; raft-ref linearizable has more."""

    file: str
    verdict: VerdictOnHistory
    explanation: str
    details: Sequence[str] = ()
    """If it is not linearizable, the lines that users are shown."""


class MaelstromRunPart(ReportPart, frozen=True, kw_only=True):
    """One run of a new cluster."""

    verdict: NodesWord
    reason: str
    seed: Count
    nodes: Count
    seconds: float = 0
    directory: str
    """The directory with the messages, the wire, the history, and each node's standard error."""
    wire: WireVerdict | None = None
    """The verdict on the recorded messages. Null, like the history, if the nodes have not
    started."""
    fields: str | None = None
    """The file for --fields with which the wire was read, if it needs one."""
    history: ClientsVerdict | None = None
    failure: NodeFailurePart | None = None
    operations: Mapping[str, Count] = field(default_factory=dict)
    """The number of client operations with each outcome."""
    messages: Mapping[str, Count] = field(default_factory=dict)
    """The numbers of messages between nodes that were sent, late and lost."""
    faults: Mapping[str, Count] = field(default_factory=dict)
    """How often each fault has brought about the situation that it aims at."""
    hints: Sequence[str] = ()
    """Patterns in the answers to clients that suggest a bug, but prove no violation."""
    notes: Sequence[str] = ()


class MaelstromReport(Report, frozen=True, kw_only=True):
    """The verdict of `raft-ref maelstrom`."""

    command: Literal["maelstrom"] = "maelstrom"
    verdict: NodesWord
    """The worst verdict of all runs. The runs end at the first finding or failed node."""
    reason: str
    node: Sequence[str]
    """The command that starts a node."""
    runs: Sequence[MaelstromRunPart]
    shown: Count
    """The position in `runs` of the run that has this verdict, from 0."""
