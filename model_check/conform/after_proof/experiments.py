"""Tries small changes of the statements that a failing run executes, to learn which ones matter.

This is mutation-based fault localisation. A change *rescues* the run if the failing server behaves
as before up to the failing step, and then breaks no rule. Two kinds of changes are tried:

- One of the statement's `changes.Statement.variants`, for good. If that rescues the run, and makes
  no difference to random passing runs, it is nearly a correction.
- The statement is disabled in the last step that executes it. If that rescues the run, the
  violation depends on it, even if the fault is a missing condition that no variant has.

The changes run in the adapter's process, in `hosts.experimenting`.
"""

import json
import subprocess
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from model_check.building.processes import kill_group
from model_check.conform.after_proof.changes import Change, Statement
from model_check.conform.after_proof.constants import named_constants
from model_check.conform.after_proof.histories import FailingHistory, Json
from model_check.conform.after_proof.hosts import command_with
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.requests import PROTOCOL_VERSION
from model_check.support.deadline import Deadline, interrupts_deferred

MOST_STEPS = 24
"""The number of the failing server's last steps that are examined. The earlier ones are taken only
once, except for a change that lifts a limit."""
LEAST_HARM = 0.2
"""The estimated `Rescue.harm` if no passing step executes the statement."""
MOST_RESCUES = 8
"""The number of a statement's rescuing variants that are tried on the passing runs."""


class Rescue(NamedTuple):
    """A variant that rescues the run."""

    change: Change
    harm: float
    """The estimated chance that it alters a passing step which executes the statement."""
    is_harmless: bool
    """Whether it has altered none."""


@dataclass
class Observations:
    """What is known of one statement."""

    step: int
    """The last step that executes it. Steps are numbered from the end: 0 is the failing step."""
    rescue: Rescue | None = None
    """The least harmful of its variants that rescue the run."""
    is_idle: bool = False
    """Whether disabling it in that step alters nothing."""
    is_latent: bool = False
    """Whether that alters the failing step, and no earlier one."""
    is_cause: bool = False
    """Whether that rescues the run."""
    writes: frozenset[str] = frozenset()
    """The fields of the reported state that differ after that step if it is disabled there."""


def observations_of(
    statements: Sequence[Statement],
    root: Path,
    adapter: Adapter,
    histories: tuple[FailingHistory, list[Json]],
    end: Deadline,
) -> dict[Statement, Observations]:
    """Return the observations on those ``statements`` that the failing server has executed of late.
    Their files are below ``root``, and ``histories`` are the failing one and the passing ones. They
    are tried in their order, until the ``end``.

    Raises:
        AdapterFailed: if the adapter does not repeat the histories.
    """
    with _started(adapter) as process:
        experiments = _Experiments(process, statements, root, *histories)
        for _ in experiments.each():
            if not end.left:
                break
        return experiments.observed


@contextmanager
def _started(adapter: Adapter) -> Iterator[subprocess.Popen[bytes]]:
    with interrupts_deferred():
        process = subprocess.Popen(  # noqa: S603 - the user's adapter
            command_with("experimenting", adapter.command),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            process_group=0,  # so that its forks can be ended with it
        )
    with suppress(BrokenPipeError), process:
        try:
            nodes = [*range(1, adapter.servers + 1)]
            options = adapter.all_options
            _ask(process, "init", protocol_version=PROTOCOL_VERSION, nodes=nodes, options=options)
            yield process
        finally:
            kill_group(process)


def _ask(process: subprocess.Popen[bytes], kind: str, **fields: object) -> Any:
    assert process.stdin
    assert process.stdout
    try:
        process.stdin.write(json.dumps({"type": kind, "msg_id": 0, **fields}).encode() + b"\n")
        process.stdin.flush()
        return json.loads(process.stdout.readline())
    except OSError, ValueError:
        raise AdapterFailed("the adapter has ended while its lines were examined") from None


class _Experiments:
    """The experiments in one ``process``, whose results gather in `observed`."""

    def __init__(
        self,
        process: subprocess.Popen[bytes],
        statements: Sequence[Statement],
        root: Path,
        failing: FailingHistory,
        passing: list[Json],
    ) -> None:
        self._process = process
        self._failing = failing
        self._passing = passing
        self._paths = {it.place.file: (root / it.place.file).resolve() for it in statements}
        self._named = cache(named_constants)
        self._skipped = max(len(failing.requests) - 1 - MOST_STEPS, 0)
        """The number of the requests before the examined steps."""
        self._last = len(failing.requests) - self._skipped - 1
        """The position of the failing step among the other requests."""
        self._has_whole = False
        _ask(process, "advance", requests=failing.requests[: self._skipped])
        self._baseline, lines = self._record("failing", failing.requests[self._skipped :])
        _, passing_lines = self._record("passing", passing)
        self.observed: dict[Statement, Observations] = {}
        self._passing_steps: dict[Statement, set[int]] = {}
        for statement in statements:
            if positions := self._positions(statement, lines):
                self._passing_steps[statement] = self._positions(statement, passing_lines)
                self.observed[statement] = Observations(self._last - max(positions))

    def _record(
        self, name: str, requests: list[Json], unobserved: int = 0
    ) -> tuple[list[str], Mapping[tuple[str, int], set[int]]]:
        """Return the replies to ``requests``, and the positions of those that execute each line."""
        files = [*map(str, self._paths.values())]
        fields = {"requests": requests, "files": files, "unobserved": unobserved}
        if (recorded := _ask(self._process, "record", name=name, **fields)) is None:
            raise AdapterFailed("the adapter does not repeat its steps in a fork of its process")
        positions = defaultdict[tuple[str, int], set[int]](set)
        for position, lines in enumerate(recorded["lines"]):
            for file, number in lines:
                positions[file, number].add(position)
        return recorded["baseline"], positions

    def _positions(
        self, statement: Statement, lines: Mapping[tuple[str, int], set[int]]
    ) -> set[int]:
        file = str(self._paths[statement.place.file])
        return {it for number in statement.lines for it in lines.get((file, number), ())}

    def each(self) -> Iterator[None]:
        """Take the experiments, and yield after each. The quick ones come first."""
        yield from map(self._disable, self.observed)
        for statement in self.observed:
            yield from self._vary(statement)

    def _differences(
        self, name: str, statement: Statement, change: Change, during: int | None = None
    ) -> list[tuple[int, str]] | None:
        differences: list[tuple[int, str]] | None = _ask(
            self._process,
            "change",
            name=name,
            file=str(self._paths[statement.place.file]),
            first_line=statement.first_line_of_function,
            source=statement.source_with(change),
            during=during,
        )
        return differences

    def _first_difference(
        self, statement: Statement, change: Change, step: int | None = None
    ) -> tuple[int | None, str]:
        """Return the first step that ``change`` alters, if any, with its reply. The change applies
        only in ``step``, if that is given."""
        during = None if step is None else self._last - step
        differences = self._differences("failing", statement, change, during)
        if differences is None:  # it counts as an error at once
            return self.observed[statement].step, ""
        return (self._last - differences[0][0], differences[0][1]) if differences else (None, "")

    def _disable(self, statement: Statement) -> None:
        if not (change := statement.disabled()):
            return
        observed = self.observed[statement]
        altered, reply = self._first_difference(statement, change, observed.step)
        observed.is_idle, observed.is_latent = altered is None, altered == 0
        observed.is_cause = altered == 0 and self._failing.passes_with(reply)
        expected = self._baseline[self._last - observed.step]
        if altered == observed.step and reply and expected:
            old, new = (json.loads(it)["state"] for it in (expected, reply))
            observed.writes = frozenset(name for name in old if old[name] != new.get(name))

    def _vary(self, statement: Statement) -> Iterator[None]:
        observed = self.observed[statement]
        rescues: list[Rescue] = []
        changes = statement.variants(self._named(self._paths[statement.place.file].parent))
        for change in sorted(changes, key=lambda change: not change.lifts_limit):
            if self._rescues(statement, change):
                rescues.append(self._rated(statement, change))
                observed.rescue = min(rescues, key=lambda it: it.harm)
                if observed.rescue.is_harmless or len(rescues) == MOST_RESCUES:
                    return
            yield

    def _rescues(self, statement: Statement, change: Change) -> bool:
        altered, reply = self._first_difference(statement, change)
        if altered and self.observed[statement].step == 0:
            # A correction may also alter earlier steps that happen to break no rule.
            altered, reply = self._first_difference(statement, change, 0)
        if altered == 0 and self._failing.passes_with(reply):
            return True
        return change.lifts_limit and self._skipped > 0 and self._rescues_whole(statement, change)

    def _rescues_whole(self, statement: Statement, change: Change) -> bool:
        """Return whether ``change`` rescues the run if it also applies to the skipped requests."""
        requests = self._failing.requests
        if not self._has_whole:
            self._record("whole", requests, self._skipped)
            self._has_whole = True
        match self._differences("whole", statement, change):
            case [[position, reply]] if position == len(requests) - 1:
                return self._failing.passes_with(reply)
            case _:
                return False

    def _rated(self, statement: Statement, change: Change) -> Rescue:
        differences = self._differences("passing", statement, change)
        if differences is None:
            return Rescue(change, 1, is_harmless=False)
        altered = {position for position, _ in differences}
        tried = 0
        is_over = False
        for position, request in enumerate(self._passing):
            is_over &= request["type"] != "reset"
            tried += not is_over and position in self._passing_steps[statement]
            is_over |= position in altered
        return Rescue(change, min((len(altered) + LEAST_HARM) / (tried + 1), 1), not altered)
