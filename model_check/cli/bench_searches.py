"""``raft-ref bench conform LIBRARY``: times how soon ``conform``'s random searches find bugs.

It compares two plans: with *simulated* runs, which the adapter takes by itself, and without.
`bench_searches` builds each release or buggy commit, and then runs a *trial* for each build, seed
and plan: the random searches of the deep plan, up to a time limit. `model_check.bench.searches`
keeps the clock and compares the trials.
"""

import gc
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import fill

import click

from model_check.bench.real_bugs.corpus import files_with_bug
from model_check.bench.report import ConformBenchReport
from model_check.bench.searches.comparison import compare_trials
from model_check.bench.searches.targets import BenchTarget, select_targets
from model_check.bench.searches.text import conclusions, rates_table, times_table
from model_check.bench.searches.trial import SearchTrial, TrialResult, UntimedComparison
from model_check.building.catalogue import choose
from model_check.building.checkout import mirror
from model_check.building.errors import TargetError
from model_check.building.loaders.library import library_command, load_library
from model_check.cli.exit_codes import EXIT_INCONCLUSIVE
from model_check.cli.options.building import build_session
from model_check.cli.output import show_table, write_json
from model_check.cli.status_line import STARTING, live_status
from model_check.output.text import WIDTH
from model_check.plan.adapter.subject import AdapterSubject, adapter_subject
from model_check.plan.search import DiskRuns, GuidedRuns, LargeRuns, SimulatedRuns
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import STEP_TIMEOUT, AdapterFailed
from model_check.stepped.protocol.reuse import end_idle_processes
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline


def bench_searches(
    names: Sequence[str], seeds: Sequence[int], limit: float, json_path: Path | None
) -> int:
    """Time both plans on the bugs with these ``names``, report, and return the exit code."""
    try:  # all builds come first, so that none fails after hours
        subjects = {target: _tested_subject(target) for target in select_targets(names)}
    except TargetError as error:
        raise click.ClickException(str(error)) from None
    trials: list[TrialResult] = []
    is_complete = True
    try:
        with live_status(STARTING) as on_progress:
            for target, subject in subjects.items():
                trials += [*_trials(target, subject, seeds, limit, on_progress)]
    except KeyboardInterrupt:
        if not trials:
            raise
        is_complete = False
        click.echo("warning: interrupted; only the finished builds are reported", err=True)
    comparison = compare_trials(trials, limit)
    report = ConformBenchReport(budget=limit, searches=comparison)
    is_stdout_free = write_json(report, json_path)
    if is_stdout_free:
        show_table(times_table(comparison))
        show_table(rates_table(trials))
        for sentence in conclusions(comparison, limit):
            click.echo(fill(sentence, WIDTH, break_on_hyphens=False))
    return 0 if is_complete and not any(trial.failures for trial in trials) else EXIT_INCONCLUSIVE


def _built_setup(target: BenchTarget) -> AdapterSetup:
    """Build ``target``, and return the setup with which ``conform --library`` checks it."""
    choice = target.release
    bounds = Bounds()
    settings = Adapter(command=(), servers=bounds.servers, step_timeout=STEP_TIMEOUT)
    library = load_library(choice)
    session = build_session()
    adapter = library.adapter(settings, session)
    if target.bug:
        with TemporaryDirectory(prefix="raft-ref-") as source:
            mirror(files_with_bug(choice.name, target.bug), Path(source))
            command = library_command(choose(choice.name, Path(source)), session, name=str(target))
        adapter = replace(adapter, command=command)
    space = Setup(bounds=bounds, rules=True, network=choice.library.network)
    return AdapterSetup(adapter=adapter, space=space, profile=library.first_profile())


def _tested_subject(target: BenchTarget) -> AdapterSubject:
    """Build ``target``, and return it as a system under test once its adapter is known to
    simulate."""
    context = click.get_current_context()
    try:
        subject = context.with_resource(adapter_subject(_built_setup(target), Deadline()))
    except AdapterFailed as failed:
        problem = f"the adapter of {target} fails: {failed.reason}"
        raise click.ClickException(f"{problem}; name other bugs") from None
    if not subject.simulates:
        raise click.ClickException(f"the adapter of {target} cannot simulate; name other bugs")
    return subject


def _trials(
    target: BenchTarget,
    subject: AdapterSubject,
    seeds: Sequence[int],
    limit: float,
    on_progress: Callable[[str], None],
) -> Iterator[TrialResult]:
    """Yield the trials of a build. The plans take turns to be first, and to warm the caches."""
    release = library_command(target.release, build_session()) if target.bug else None
    for number, seed in enumerate(seeds):
        for simulates in (False, True) if number % 2 else (True, False):
            name = f"{target}, seed {seed}, {'with' if simulates else 'without'} simulation"
            on_progress(name)
            result = _trial(
                target, replace(subject, seed=seed), release, limit, simulates=simulates
            )
            for failure in result.failures:
                click.echo(f"warning: {name}: the adapter has failed: {failure}", err=True)
            yield result


def _trial(
    target: BenchTarget,
    subject: AdapterSubject,
    release: tuple[str, ...] | None,
    limit: float,
    *,
    simulates: bool,
) -> TrialResult:
    """Time one plan. Violations do not count if the adapter with the command ``release`` shows
    them too."""
    end_idle_processes()  # no trial inherits a warm JVM, or garbage
    gc.collect()
    trial = SearchTrial(target, subject.init.settings, limit)
    with ExitStack() as stack:
        if release:
            known = tuple(signature for bug in target.known for signature in bug.signatures)
            base = stack.enter_context(closing(UntimedComparison(release, known, trial.clock)))
            subject = replace(subject, given=replace(subject.given, base=base))
        subject.simulates = simulates
        for search in subject.plan("deep"):
            if trial.is_over:
                break
            # The other kinds explore, or follow stored runs and fixed scenarios.
            if isinstance(search, GuidedRuns | LargeRuns | DiskRuns | SimulatedRuns):
                trial.take(subject.searches.random_search(search, trial.check))
        return trial.result(subject.seed, simulates=simulates)
