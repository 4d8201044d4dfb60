"""The verdict of ``raft-ref maelstrom``, which is also its JSON."""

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
"""From the worst to the best."""


class NodeFailurePart(ReportPart, frozen=True, kw_only=True):
    """A node has not started, has ended, or has broken the protocol."""

    node: str
    reason: str
    output: str
    """The beginning of the line of standard output that is at fault, if one is."""
    stderr: Sequence[str]
    """Its last lines, unless standard output is at fault."""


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
    """It has the messages, the wire, the history, and the standard error of each node."""
    wire: WireVerdict | None = None
    """Null, like the history, if the nodes have not started."""
    fields: str | None = None
    """The file for --fields with which the wire was read, if it needs one."""
    history: ClientsVerdict | None = None
    failure: NodeFailurePart | None = None
    operations: Mapping[str, Count] = field(default_factory=dict)
    """By outcome."""
    messages: Mapping[str, Count] = field(default_factory=dict)
    """Between nodes: how many were sent, late and lost."""
    faults: Mapping[str, Count] = field(default_factory=dict)
    """How often each fault has reached the moment that it is aimed at."""
    hints: Sequence[str] = ()
    """Signs in the clients' answers. They prove nothing, like those of the wire."""
    notes: Sequence[str] = ()


class MaelstromReport(Report, frozen=True, kw_only=True):
    """The verdict of `raft-ref maelstrom`."""

    command: Literal["maelstrom"] = "maelstrom"
    verdict: NodesWord
    """The worst of all runs. They end at the first that has a finding or a failed node."""
    reason: str
    node: Sequence[str]
    """The command that starts a node."""
    runs: Sequence[MaelstromRunPart]
    shown: Count
    """The place of the run that has this verdict, from 0."""
