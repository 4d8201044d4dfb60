"""Carries out ``raft-ref maelstrom``: runs a Raft under network faults, and gives a verdict.

The nodes speak the protocol of Jepsen's Maelstrom. After each run, their messages are checked
against Raft's rules, and the clients' history for linearizability. A *control* is damage that is
planted in a run's record, to show that these checks can fail.

Each run starts a new cluster, and saves its files in a directory of its own. A run that shows too
little, for example because no write succeeds, is inconclusive rather than a pass.

A *fault* delays, holds or loses messages to bring about a situation, such as two rival candidates.
It counts only if that situation arises. If no fault counts in any run, the verdict is inconclusive.
A pass also needs the damage of each of the `controls` to be noticed in some run.

The *wire* is the recording of the Raft messages. A *scene* is a scripted partition that a majority
must survive. A *milestone* is an event, such as a commit, without which a property is untested.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from typing import Literal, NamedTuple

import msgspec
from msgspec.structs import replace

from model_check.adequacy import OF_RECORDING, OF_SERVICE, Adequacy, adequacy
from model_check.findings.controls import Control, results_of, why_inconclusive
from model_check.histories.answer import history_reason
from model_check.linearizability.check import SearchBudget
from model_check.linearizability.files import read_history
from model_check.linearizability.history_file import HistoryFile
from model_check.linearizability.judging import JudgedHistory, details, judge_history, verdict_of
from model_check.linearizability.stores.check import RefutedLines
from model_check.linearizability.vacuity import history_milestones
from model_check.maelstrom.cluster import MaelstromCluster
from model_check.maelstrom.controls import REMEDIES, noticed_in_history
from model_check.maelstrom.pairing import write_wire
from model_check.maelstrom.processes import last_errors, started
from model_check.maelstrom.protocol import NodeFailed, NodeGroup
from model_check.maelstrom.report import (
    ClientsVerdict,
    MaelstromReport,
    MaelstromRunPart,
    NodeFailurePart,
)
from model_check.maelstrom.steering import FAULTS, MIN_ELECTION_WAIT, SCENES, FaultOrder
from model_check.output.files.writer import new_directory
from model_check.support.deadline import Deadline
from model_check.wire.controls import noticed_in_record
from model_check.wire.corrections import FieldCorrections, corrections_text
from model_check.wire.files import check_wire_file
from model_check.wire.hints import MIN_REPEATS, STALL_HINTS
from model_check.wire.report import WireVerdictName, wire_headline
from model_check.wire.verdict import SELF_CONTAINED
from raft_ref.support.text import listed

_MESSAGES = "messages.ndjson"
_WIRE = "wire.ndjson"
_FIELDS = "fields.toml"
_HISTORY = "history.ndjson"
_SEARCH_SECONDS = 60.0
"""The time limit of the linearizability check of one run."""
LEAST_RUNS = 3
MOST_RUNS = 6

type InconclusiveKind = Literal[
    "stopped",
    "flood",
    "no-progress",
    "no-fault",
    "undecided-history",
    "unchecked-wire",
    "no-majority",
    "control",
    "untested",
]
"""The kind of reason for an inconclusive verdict, by which the advice to the user is chosen."""


@dataclass(frozen=True, kw_only=True)
class MaelstromOptions:
    """The settings of the runs. ``command`` starts a node, and ``rate`` is in requests a second."""

    command: Sequence[str]
    directory: Path
    seed: int = 1
    runs: int | None = None
    """The number of runs. By default `LEAST_RUNS`, and up to `MOST_RUNS` until each fault was
    tried, and the main properties are tested."""
    nodes: int | None = None
    """The size of the cluster. By default five in every third run, and else three."""
    seconds: float = 20
    rate: float = 30
    init_seconds: float = 20
    has_faults: bool = True
    allow_untested: frozenset[str] = frozenset()
    corrections: FieldCorrections = field(default_factory=FieldCorrections)
    start: Callable[[Sequence[str], Sequence[str], Path], AbstractContextManager[NodeGroup]] = (
        started
    )


class MaelstromResult(NamedTuple):
    """The report on all runs, and the checked history of the run that decides the verdict."""

    report: MaelstromReport
    history: JudgedHistory | None
    inconclusive_kind: InconclusiveKind | None
    """The kind of reason for the verdict, if that is inconclusive."""


def check_nodes(
    options: MaelstromOptions,
    deadline: Deadline,
    on_progress: Callable[[str], None] = lambda _: None,
) -> MaelstromResult:
    """Make the planned runs, up to the first violation or failed node, and return the result. After
    an interrupt, the run so far is still checked.

    Raises:
        OSError: if the directory cannot be written.
    """
    has_faults = options.has_faults and options.nodes != 1
    faults = FaultOrder(Random(options.seed)) if has_faults else None  # noqa: S311
    runs: list[MaelstromRunPart] = []
    shown = 0
    history = None
    noticed: set[Control] = set()
    reached: set[str] = set()
    inconclusive_kind: InconclusiveKind | None = None
    for number in range(options.runs or MOST_RUNS):
        needs_more = faults and (faults.is_first_round or _adequacy(reached, options).untested)
        if options.runs is None and number >= LEAST_RUNS and not needs_more:
            break
        on_progress(f"run {number + 1}")
        current = _NodesRun(options, number, deadline, noticed)
        run, run_history, run_kind = current.run_and_check(faults)
        runs.append(run)
        reached.update(run.wire.milestones if run.wire else ())
        reached.update(history_milestones(run_history.history.lines(), None) if run_history else ())
        has_found = run.verdict not in ("conforms", "inconclusive")
        # Show the run with a violation or failure; else the first inconclusive run; else the last.
        if has_found or not number or runs[shown].verdict == "conforms":
            shown = number
            history = run_history
            inconclusive_kind = run_kind
        if has_found or not current.is_worth_repeating:
            break
    verdict = runs[shown].verdict
    reason = runs[shown].reason
    if verdict == "conforms" and has_faults and not any(any(run.faults.values()) for run in runs):
        verdict = "inconclusive"
        reason = "no fault has run its course; raise --time-limit"
        inconclusive_kind = "no-fault"
    controls = results_of(REMEDIES, noticed) if verdict == "conforms" else []
    if unshown := why_inconclusive(controls):
        verdict = "inconclusive"
        reason = f"nothing unsafe was seen, but {unshown[0]}"
        inconclusive_kind = "control"
    tested = _adequacy(reached, options)
    if verdict == "conforms" and tested.untested:
        verdict = "inconclusive"
        reason = f"nothing unsafe was seen, but {tested.reason}"
        inconclusive_kind = "untested"
    elif verdict == "conforms" and tested.allowed:
        runs[shown] = replace(runs[shown], notes=[*runs[shown].notes, tested.caveat])
    report = MaelstromReport(
        verdict=verdict,
        reason=reason,
        node=options.command,
        runs=runs,
        shown=shown,
        controls=controls,
    )
    return MaelstromResult(report, history, inconclusive_kind)


def _adequacy(reached: set[str], options: MaelstromOptions) -> Adequacy:
    """Return what all runs have left untested. Without faults, a leader need never change."""
    bounded = () if options.has_faults else OF_RECORDING
    remedy = "raise --time-limit or --runs"
    return adequacy(OF_SERVICE, reached, remedy, allowed=options.allow_untested, bounded=bounded)


class _NodesRun:
    """One run of a new cluster, with its own seed and directory."""

    def __init__(
        self, options: MaelstromOptions, number: int, deadline: Deadline, noticed: set[Control]
    ) -> None:
        """The run adds to ``noticed`` the controls that its record shows."""
        self._noticed = noticed
        self._options = options
        self._deadline = deadline
        self._seed = options.seed + number
        count = options.nodes or (3 if self._seed % 3 else 5)
        self._names = [f"n{index}" for index in range(count)]
        self._directory = new_directory(options.directory / f"seed-{self._seed}")
        self._cluster: MaelstromCluster | None = None
        """The cluster; None until all nodes have answered ``init``."""

    @property
    def is_worth_repeating(self) -> bool:
        """Whether another run makes sense: a write has succeeded, and the check was not stopped."""
        cluster = self._cluster
        is_working = cluster is not None and cluster.clients.writes_done > 0
        return is_working and self._deadline.ended is None

    def run_and_check(
        self, faults: FaultOrder | None
    ) -> tuple[MaelstromRunPart, JudgedHistory | None, InconclusiveKind | None]:
        """Run the cluster. Return its report, its checked history, and any `InconclusiveKind`."""
        directory = self._directory
        run = MaelstromRunPart(
            verdict="conforms",
            reason="the messages break no rule, and the clients' history is linearizable",
            seed=self._seed,
            nodes=len(self._names),
            directory=str(directory),
        )
        try:
            self._run(faults)
        except NodeFailed as failed:
            stderr = [] if failed.output else last_errors(failed.node, directory)
            failure = NodeFailurePart(
                node=failed.node, reason=failed.reason, output=failed.output, stderr=stderr
            )
            run = replace(run, verdict="node-failed", reason=failed.reason, failure=failure)
        except KeyboardInterrupt as interrupt:
            reason = f"stopped by {self._deadline.interrupted(interrupt)}"
            run = replace(run, verdict="inconclusive", reason=reason)
        history = None
        if (cluster := self._cluster) is not None:
            history = self._check_history(cluster)
            run = _with_violations(self._with_results(run, cluster, history))
            if run.verdict == "conforms" and (found := _inconclusive_reason(run, cluster)):
                kind, reason = found
                return replace(run, verdict="inconclusive", reason=reason), history, kind
        return run, history, "stopped" if run.verdict == "inconclusive" else None

    def _run(self, faults: FaultOrder | None) -> None:
        options = self._options
        check = self._deadline.check
        with (
            (self._directory / _MESSAGES).open("wb") as log,
            options.start(options.command, self._names, self._directory) as nodes,
        ):
            random = Random(self._seed)  # noqa: S311
            cluster = MaelstromCluster(nodes, log, options.corrections, options.rate, random)
            cluster.initialise(options.init_seconds, check)
            self._cluster = cluster
            cluster.run(faults, options.seconds, check)

    def _check_history(self, cluster: MaelstromCluster) -> JudgedHistory | None:
        """Save the clients' history and check its linearizability. Return None if it is empty."""
        lines = [msgspec.json.encode(operation) + b"\n" for operation in cluster.clients.history()]
        path = self._directory / _HISTORY
        left = self._deadline.left
        path.write_bytes(b"".join(lines))
        seconds = _SEARCH_SECONDS if left is None else min(max(left, 1), _SEARCH_SECONDS)
        budget = SearchBudget(max_seconds=seconds)
        return judge_history(read_history([HistoryFile(path)]), budget) if lines else None

    def _with_results(
        self, run: MaelstromRunPart, cluster: MaelstromCluster, history: JudgedHistory | None
    ) -> MaelstromRunPart:
        """Write and check the wire, and return ``run`` with both verdicts and the statistics."""
        directory = self._directory
        clients = cluster.clients
        given = self._options.corrections
        path = directory / _WIRE
        fields = directory / _FIELDS
        corrections, notes, why_incomplete = write_wire(
            directory / _MESSAGES, self._names, given, path
        )
        if text := corrections_text(corrections):
            fields.write_text(text, "utf-8")
        wire = check_wire_file(path, corrections)
        if why_incomplete:  # keep only the findings that no missing reply could explain
            findings = [finding for finding in wire.findings if finding.rule in SELF_CONTAINED]
            word: WireVerdictName = "violates" if findings else "inconclusive"
            wire = replace(
                wire, verdict=word, findings=findings, reasons=[why_incomplete, *wire.reasons]
            )
        self._noticed |= noticed_in_record(path, wire, corrections, self._noticed)
        if history and Control.STALE_READ not in self._noticed:
            self._noticed |= noticed_in_history(history)
        # If writes succeed in the end, the injected faults explain any signs of a stall.
        if not _is_stalled(cluster):
            wire = replace(
                wire, hints=[hint for hint in wire.hints if hint.kind not in STALL_HINTS]
            )
        if overflow := cluster.network.counts["overflow"]:
            notes.append(f"{overflow:,} messages were lost since their link was overloaded")
        if history and verdict_of(history) == "not-linearizable" and clients.has_failed_cas:
            # Explain operations that no client sent. Error 22 also says that the key exists, which
            # the history expresses by a second failed compare-and-set that expects no value.
            notes.append(
                "in the history, a cas with error 20 (no such key) is a GET of nil, and one with "
                "error 22 (another value) is also a failed CAS from nil"
            )
        odd = clients.oddities | cluster.notes
        notes += [f"{what}, such as {example}" for what, example in odd.items()]
        reached = cluster.steering.reached
        return replace(
            run,
            seconds=round(cluster.now, 1),
            wire=wire,
            fields=str(fields) if text else None,
            history=history and _clients_verdict(history, directory / _HISTORY),
            operations=clients.outcomes(),
            messages={name: cluster.network.counts[name] for name in ("sent", "late", "lost")},
            faults={name: reached[name] for name in FAULTS},
            scenes={name: cluster.steering.played[name] for name in SCENES},
            served=sorted(clients.last_invoked),
            hints=list(_hints(cluster)),
            notes=notes,
        )


def _clients_verdict(history: JudgedHistory, path: Path) -> ClientsVerdict:
    return ClientsVerdict(
        file=str(path),
        verdict=verdict_of(history),
        explanation=history_reason(history),
        details=details(history.found) if isinstance(history.found, RefutedLines) else (),
    )


def _stalled_for(cluster: MaelstromCluster) -> float:
    """The seconds at the end in which no write has succeeded, though the network was whole."""
    return cluster.now - max(cluster.steering.healed, cluster.clients.last_success)


def _is_stalled(cluster: MaelstromCluster) -> bool:
    return not cluster.clients.writes_done or _stalled_for(cluster) > MIN_ELECTION_WAIT


def _hints(cluster: MaelstromCluster) -> Iterator[str]:
    """Yield hints on a refused write that took effect, and on why a cluster makes no progress."""
    clients = cluster.clients
    if seen := clients.refused_but_read():
        yield seen
    if clients.has_read_value and not _is_stalled(cluster):
        return
    for node, count in sorted(cluster.unanswered.items()):
        if count >= MIN_REPEATS:
            yield f"{node} has answered nobody during its last {count:,} requests; see {node}.log"
    if clients.errors:
        common = [f"{text} ({count:,} times)" for text, count in clients.errors.most_common(3)]
        yield f"the clients' commonest errors are {listed(common, width=100)}"


def _with_violations(run: MaelstromRunPart) -> MaelstromRunPart:
    """Return a run with the verdict of any violation, which outranks a failed node or a stop."""
    wire = run.wire
    history = run.history
    assert wire is not None
    if wire.findings:
        return replace(run, verdict="violates", reason=wire_headline(wire))
    if history and history.verdict == "not-linearizable":
        return replace(run, verdict="not-linearizable", reason=history.explanation)
    return run


def _inconclusive_reason(
    run: MaelstromRunPart, cluster: MaelstromCluster
) -> tuple[InconclusiveKind, str] | None:
    """Return why a run without a violation is still no pass, as a kind and in words; else None."""
    assert run.wire is not None
    safe_but = "nothing unsafe was seen, but"
    if cluster.cut_short:
        return "flood", cluster.cut_short
    if not cluster.clients.writes_done or run.history is None:
        slow = "" if cluster.network.leader else "; if elections take longer, raise --time-limit"
        return "no-progress", f"{safe_but} no write succeeded in {run.seconds:g} s{slow}"
    if (stalled := _stalled_for(cluster)) > MIN_ELECTION_WAIT:
        when = f"in the last {stalled:.0f} s, though the network was whole"
        return "no-progress", f"{safe_but} no write succeeded {when}"
    if not cluster.clients.has_read_value:
        return "no-progress", f"{safe_but} no read got a value in {run.seconds:g} s"
    if run.history.verdict != "linearizable":
        reason = "the history was not decided in time; give it to raft-ref linearizable"
        return "undecided-history", reason
    if run.wire.verdict != "conforms":
        reason = f"the history is linearizable, but the wire was not judged: {run.wire.reasons[0]}"
        return "unchecked-wire", reason
    if broken := cluster.steering.broken_promise:
        return "no-majority", f"no rule is broken, but {broken}"
    return None
