"""The process that plays runs for the pytest plugin, one for each test.

The plugin (`raft_ref.entry.pytest_plugin`) runs in the process of the project under test, where
`model_check` and `spec` may be packages of that project. So it sends requests to a process of its
own. Requests and answers are JSON objects, one per line: first `PluginOptions`, answered by
`NamedRuns` or `RefusedOption`; then a `PlayRequest` for each test, answered by a `RunResult`.

A `SummaryRequest`, sent to a process that plays nothing, combines the results of all processes.
"""

from __future__ import annotations

import shlex
import traceback
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import BinaryIO, Literal, TypeAlias, get_origin

import click
import msgspec
from msgspec import Struct

from model_check.adequacy import OPTION
from model_check.cli.conform_play import PlayOptions, conform_play_command
from model_check.cli.options.groups import read_options
from model_check.conform.output.views.stepped import details_of
from model_check.conform.stepped import outcome_of_search
from model_check.findings.baseline_file import read_baseline
from model_check.present.text.baseline import baseline_rows
from model_check.present.text.campaign import coverage_rows
from model_check.present.text.commands import profile_arguments
from model_check.present.text.deviations import notes_on_deviations
from model_check.present.text.runs import as_mermaid
from model_check.present.text.summary import as_rows, describe_vacuous, reached_rows
from model_check.present.text.verdict_text import describe_failure, text_of_failure
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.system import RaftAction
from model_check.stepped.confirming.fallbacks import clear
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.coverage import Coverage, describe_shortfalls, play_shortfalls
from model_check.stepped.play.campaign import player_for
from model_check.stepped.play.player import Player
from model_check.stepped.play.selection import DEFAULT_KINDS, SelectedRun, named_runs
from model_check.stepped.play.shortening import confirmed_finding
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.setup import judged_vacuously, with_features
from model_check.stepped.vectors.reading import NoSuite, read_traces
from model_check.targets.catalogue import libraries
from model_check.targets.errors import TargetError
from model_check.targets.known_bugs import harness_conditions
from raft_ref.files.errors import InputError
from spec.milestones import reachable_milestones
from spec.monitor.fallbacks import FallbackChoice, fallbacks_for
from spec.monitor.profiles import PAPER, ProfileError, profile_named

# --- requests and answers --------------------------------------------------------------------


class PluginRequest(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, tag_field="ask"):
    """A request of the plugin."""


class PluginOptions(PluginRequest, frozen=True, kw_only=True, tag="runs"):
    """The plugin's options of pytest."""

    adapter: str | None
    """The command that starts the adapter; None if `others` names a library."""
    vectors: str | None
    others: list[str]
    """The remaining options, as ``raft-ref conform play`` takes them."""


class NamedRuns(Struct, frozen=True, kw_only=True):
    """The names of the runs to play."""

    names: list[str]
    notice: str | None = None
    """A line on the options, for standard error."""


class RefusedOption(Struct, frozen=True, kw_only=True):
    """An option cannot be used: which one, why, and what to do."""

    complaint: str


class PlayRequest(PluginRequest, frozen=True, kw_only=True, tag="play"):
    """Play the run with this number in `NamedRuns`."""

    number: int


class SummaryRequest(PluginRequest, frozen=True, kw_only=True, tag="sum"):
    """Summarize runs of an implementation, given what each covered."""

    covered: list[Coverage]
    hidden: list[str]
    features: list[str] = []
    profiles: list[str] = []
    baseline: str | None = None
    servers: int = 3
    allow_untested: list[str] = []
    is_complete: bool = True
    """Whether every run was played to its end."""


class Summary(Struct, frozen=True, kw_only=True):
    """The summary of runs without findings."""

    text: str
    """Summary of the runs: what they reached, and the rules that no step could have broken."""
    inconclusive: str
    """Why the runs say too little to conform; empty if they say enough."""


RunVerdict: TypeAlias = Literal[
    "conforms", "violates", "failed-step", "adapter-failed", "internal-error"
]


class RunResult(Struct, frozen=True, kw_only=True):
    """The result of a run."""

    verdict: RunVerdict
    text: str = ""
    """The finding in words."""
    schedule: str = ""
    """The run as a schedule for ``raft-ref conform replay``; empty without a finding."""
    replay_options: list[str] = []
    """The other arguments of that command."""
    covered: Coverage | None = None
    hidden: list[str] = []
    """The fields of the state that the adapter does not show."""
    features: list[str] = []
    """The features that it declares."""
    profile: str = PAPER.name


# --- the work --------------------------------------------------------------------------------


def serve(requests: Iterable[bytes], answers: BinaryIO) -> None:
    """Answer all requests."""
    lines = iter(requests)
    played_runs: _PlayedRuns | None = None
    try:
        first = msgspec.json.decode(
            next(lines), type=PluginOptions | SummaryRequest, dec_hook=_counter
        )
        if isinstance(first, SummaryRequest):
            _write(answers, summary_of(first))
            return
        try:
            played_runs = _PlayedRuns(first)
        except (_NotUsable, ProfileError, TargetError, click.ClickException) as error:
            _write(answers, RefusedOption(complaint=str(error)))
            return
        names = [name for name, _ in played_runs.runs]
        _write(answers, NamedRuns(names=names, notice=played_runs.notice))
        for line in lines:
            _write(answers, played_runs.play(msgspec.json.decode(line, type=PlayRequest).number))
    except KeyboardInterrupt:
        return  # the plugin receives the same interrupt
    finally:
        if played_runs is not None:
            played_runs.close()


def _counter(kind: type, counted: dict[str, int]) -> Counter[str]:
    """Decode a `Counter`, which `msgspec` does not know."""
    assert get_origin(kind) is Counter or kind is Counter
    return Counter(counted)


def _write(answers: BinaryIO, answer: Struct) -> None:
    answers.write(msgspec.json.encode(answer) + b"\n")
    answers.flush()


class _NotUsable(Exception):
    """An option cannot be used, with the reason."""


class _PlayedRuns:
    """An implementation and the runs to play on it.

    Raises:
        _NotUsable: if an option cannot be used.
    """

    def __init__(self, options: PluginOptions) -> None:
        chosen = _parsed(options)
        notices: list[str] = []
        try:
            known = chosen.baseline.read(chosen.adapter.target, warn=notices.append)
        except (click.ClickException, InputError) as error:
            raise _NotUsable(f"--raft-baseline: {error}") from None
        self.notice = "\n".join(notices) or None
        self._setup = replace(chosen.setup_within(chosen.bounds), baseline=known)
        self._choice = FallbackChoice(self._setup.profile, fallbacks_for(chosen.limit))
        self._player: Player | None = None
        with suppress(AdapterFailed):  # each run reports it
            self._setup = self._setup.declaring(self._started().reader.init.features)
        try:
            self.runs = list(_named_runs(chosen, options.vectors, self._setup.features))
        except BaseException:
            self.close()
            raise

    def _started(self) -> Player:
        if self._player is None:
            self._player = player_for(self._setup)
        return self._player

    def close(self) -> None:
        """End the process of the adapter."""
        if self._player is not None:
            self._player.close()

    def play(self, number: int) -> RunResult:
        """Play the run with this number."""
        try:
            name, run = self.runs[number]
            return self._played(run, is_known=name.startswith("mutants["))
        except AdapterFailed as failed:
            text = describe_failure(text_of_failure(self._setup, failed))
            return RunResult(verdict="adapter-failed", text=text)
        except Exception:  # a defect of raft-ref, which must not look like a finding
            return RunResult(verdict="internal-error", text=traceback.format_exc())

    def _played(self, run: SelectedRun, *, is_known: bool) -> RunResult:
        setup, player = self._setup, self._started()
        played = player.play(run, is_known=is_known)
        if played.finding is None:
            return RunResult(
                verdict="conforms",
                covered=played.coverage,
                hidden=sorted(player.reader.hidden),
                features=sorted(setup.features),
                profile=setup.profile.name,
            )
        clear(self._choice, played.finding, setup, player.reader.hidden)
        if self._choice.profile != setup.profile:
            self.close()
            self._setup, self._player = replace(setup, profile=self._choice.profile), None
            return self._played(run, is_known=is_known)
        finding = confirmed_finding(player, played.finding)
        replayed = ReplayResult.of(setup, player.reader, finding.run, finding.breach)
        described = details_of(outcome_of_search(replayed), *replayed.findings)
        return RunResult(
            verdict="failed-step" if finding.is_failure else "violates",
            text=f"{described}\n\n{as_mermaid(finding.run)}",
            schedule=schedule_text(setup, finding.run),
            replay_options=[*profile_arguments(setup), *setup.adapter.arguments],
        )


def summary_of(asked: SummaryRequest) -> Summary:
    """The summary that ``raft-ref conform`` would print for these runs."""
    coverage, hidden = Coverage(), frozenset(asked.hidden)
    for each in asked.covered:
        coverage.add(each)
    space = Setup(bounds=with_features(Bounds(servers=asked.servers), asked.features), rules=True)
    coverage_gaps = play_shortfalls(coverage, hidden, space, asked.allow_untested)
    profiles = map(profile_named, asked.profiles)
    vacuous = judged_vacuously(space, hidden, coverage.reached)
    reached = reached_rows(
        coverage.reached, reachable_milestones(asked.features, has_disk="disk" not in hidden)
    )
    known = (
        read_baseline(Path(asked.baseline), harness_conditions()).entries if asked.baseline else ()
    )
    return Summary(
        text="\n".join(
            [
                *as_rows(baseline_rows(known, coverage.accepted, is_complete=asked.is_complete)),
                *as_rows((*coverage_rows(coverage), *reached)),
                *(f"note: {each}".replace(OPTION, f"--raft{OPTION[1:]}") for each in coverage_gaps),
                *dict.fromkeys(
                    str(note) for each in profiles for note in notes_on_deviations(each)
                ),
                *map(str, describe_vacuous(vacuous, "these runs")),
            ]
        ),
        inconclusive=describe_shortfalls(coverage_gaps) if coverage_gaps else "",
    )


def _parsed(options: PluginOptions) -> PlayOptions:
    """Parse the options as ``conform play`` does."""
    try:
        command = shlex.split(options.adapter or "")
    except ValueError as error:
        raise _NotUsable(f"--raft-adapter: {error}: {options.adapter}") from None
    if "--library=list" in options.others:
        raise _NotUsable(f"--raft-library: choose one of {', '.join(libraries())}")
    if options.adapter is not None and not command:
        raise _NotUsable("--raft-adapter: no command")
    try:
        arguments = [*options.others, "--", *command]
        context = conform_play_command.make_context("conform", arguments)
        return read_options(PlayOptions, context)
    except click.UsageError as error:
        raise _NotUsable(error.format_message().replace("'--", "'--raft-")) from None


def _named_runs(
    chosen: PlayOptions, vectors: str | None, features: frozenset[str]
) -> Iterator[tuple[str, SelectedRun]]:
    if vectors is not None:
        yield from _traces(Path(vectors), chosen.bounds.servers)
    if chosen.schedules or vectors is None:
        selection = replace(chosen.play, kinds=chosen.schedules or DEFAULT_KINDS)
        yield from named_runs(selection.for_features(features), chosen.bounds.servers)


def _traces(directory: Path, servers: int) -> Iterator[tuple[str, Sequence[RaftAction]]]:
    """The runs with this number of servers in a written suite of test vectors, by case id."""
    try:
        traces = [(name, run) for name, count, run in read_traces(directory) if count == servers]
    except NoSuite as error:
        raise _NotUsable(f"--raft-vectors: {error}") from None
    if not traces:
        raise _NotUsable(f"--raft-vectors: {directory} has no trace of {servers} servers")
    yield from traces
