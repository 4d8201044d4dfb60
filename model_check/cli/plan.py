"""The parts of the command line that ``check`` and ``conform`` share when they run a plan."""

from __future__ import annotations

import gc
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, get_args

import click
import msgspec

from model_check.cli.exit_codes import EXIT_CODES, exit_code
from model_check.cli.options.groups import (
    names_in,
    option_field,
    pass_options,
)
from model_check.cli.options.project import chosen
from model_check.cli.options.usage import given, refuse
from model_check.cli.output import described_bar, prepare_explorer, require_writable, usable
from model_check.cli.spreading import Spreading
from model_check.cli.verbose import is_verbose
from model_check.findings.cost import FailOn
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.distributed.pool import actor_pool
from model_check.kernel.machine import cores
from model_check.kernel.means import Means
from model_check.kernel.worker_processes import collect_garbage_rarely, workers
from model_check.plan.costs import with_costs
from model_check.plan.detection import KNOWN_BUGS, MatrixCell
from model_check.plan.execution import Workers, run_plan
from model_check.plan.features import ALL_FEATURES
from model_check.plan.measure import CellKey, measure_cell, measure_matrix
from model_check.plan.plan import likeliest_first, plan_of
from model_check.plan.plan_table import searches_table
from model_check.plan.results import CounterexampleT
from model_check.plan.search import DEPTHS, Depth, PlannedSearch, SubjectKind
from model_check.plan.subject import Subject
from model_check.plan.text import (
    CORE_VERDICTS,
    describe_last_search,
    describe_progress,
)
from model_check.plan.variants import with_further_causes
from model_check.plan.verdict import PlanResult
from model_check.plan.worse import with_worse_bugs
from model_check.present.text.tables import show_table
from model_check.stepped.play.selection import RunSelection
from raft_ref.entry.systems import require
from spec.monitor.fallbacks import fallbacks_for
from spec.monitor.profiles import Profile

MOST_WORKERS = 16
"""By default. Each takes memory and a second to start, and `standard` has few searches."""


@dataclass(frozen=True, kw_only=True)
class PlanOptions:
    """The options that only a plan has."""

    depth: Depth = option_field(
        "--depth",
        type=click.Choice(DEPTHS),
        default="standard",
        help="The amount of work: each depth is a fixed plan. On the reference core and two "
        "processors, they take about 15 s, a few minutes, and a quarter of an hour. Other "
        "implementations take longer.",
    )
    stop_at_first: bool = option_field(
        "--stop-at-first",
        is_flag=True,
        help="Stop at the first finding, or soon after it if it shows no harm.",
    )
    fail_on: FailOn = option_field(
        "--fail-on",
        type=click.Choice(get_args(FailOn)),
        default="any",
        help="The least finding that gives exit code 1. safety: a run violates a property. "
        "failure: also a server that crashes or hangs. progress: also a cluster that does not "
        "recover. any: also a broken rule for which no consequence was found.",
    )
    junit_path: Path | None = option_field(
        "--junit",
        type=click.Path(dir_okay=False, path_type=Path),
        help="Write the result of the plan to this file as JUnit XML.",
    )

    def write_junit(self, text: str) -> None:
        """Write the file of ``--junit``, if there is one."""
        if self.junit_path is not None:
            with usable(self.junit_path):
                self.junit_path.write_text(text, "utf-8")


PLAN_OPTIONS = names_in(PlanOptions)


def uses_plan(by_hand: Iterable[str], of_plan: Iterable[str]) -> bool:
    """Whether none of the parameters is given that choose a single search ``by_hand``.

    Raises:
        click.UsageError: if one is given together with one ``of_plan``.
    """
    flags = given(*by_hand)
    if flags:
        refuse(given(*of_plan), f"is for the default plan, but {flags[0]} chooses a single search")
    return not flags


def check_by_plan(
    options: PlanOptions,
    subject: Subject[CounterexampleT],
    deadline: Deadline,
    *,
    where: Means | RunSelection,
    profile: Profile | None,
) -> PlanResult[CounterexampleT]:
    """Run the plan and find the costs of its findings, with progress on standard error.

    ``where`` has the engine and the workers, and ``profile`` is that of ``--profile``.
    """
    subject.fallbacks = fallbacks_for(profile)
    searches = subject.plan(options.depth)
    run = partial(
        run_plan,
        subject,
        likeliest_first(searches) if options.stop_at_first else searches,
        deadline,
        depth=options.depth,
        stop_at_first=options.stop_at_first,
    )
    with ExitStack() as stack:
        stack.callback(gc.set_threshold, *gc.get_threshold())
        collect_garbage_rarely()
        try:
            pool = _workers(where, stack, deadline)
        except KeyboardInterrupt as interrupt:  # the plan then ends at once, with a report
            deadline.interrupted(interrupt)
            pool = None
        on_search, say = stack.enter_context(_progress())
        result = run(workers=pool, on_search=on_search)
        costed = partial(
            with_costs,
            deadline=deadline,
            fail_on=options.fail_on,
            on_search=lambda names: say(f"looking for consequences of {names}"),
            stop_at_first=options.stop_at_first,
        )
        if not options.stop_at_first:
            return costed(with_further_causes(result, deadline, pool), workers=pool)
        # The workers may still be busy with searches.
        return with_worse_bugs(result, costed, deadline, partial(say, "looking for a worse bug"))


class _Status:
    """The status line after a search. Its estimate is renewed whenever it is displayed."""

    def __init__(self, so_far: PlanResult[Any]) -> None:
        self._so_far, self._since = so_far, time.monotonic()

    def __str__(self) -> str:
        return describe_progress(self._so_far, time.monotonic() - self._since)


@contextmanager
def _progress() -> Iterator[tuple[Callable[[PlanResult[Any]], None], Callable[[str], None]]]:
    """Functions that show a finished search, and a later phase."""
    if is_verbose():
        say = partial(click.echo, err=True)
        yield lambda so_far: say(describe_last_search(so_far)), say
        return
    with described_bar("searching") as show:
        yield (
            lambda so_far: show(_Status(so_far), len(so_far.results), len(so_far.planned) + 1),
            lambda phase: show(phase, None, None),
        )


def plan_exit_code(result: PlanResult[CounterexampleT]) -> int:
    """The exit code. Findings that ``--fail-on`` tolerates count as none."""
    if result.is_tolerated:
        return exit_code(is_wrong=False, is_unfinished=result.why_worse_may_be_missed is not None)
    return EXIT_CODES[CORE_VERDICTS[result.outcome]]


def _workers(where: Means | RunSelection, stack: ExitStack, deadline: Deadline) -> Workers | None:
    """The workers that the options ask for; None for one, which is this process."""
    number = where.workers if chosen("workers") else None  # not the default of a --mutant
    if where.engine == "ray":
        require("ray")
        with enforced(deadline):
            actors = stack.enter_context(
                actor_pool(where.address, number, collect_garbage_rarely, deadline)
            )
        return Workers(actors, actors.count, are_local=False)
    number = number or min(cores(), MOST_WORKERS)
    if number == 1:
        return None
    return Workers(stack.enter_context(workers(number, collect_garbage_rarely)), number)


_kind_option = click.option(
    "--of",
    "kind",
    type=click.Choice(get_args(SubjectKind)),
    default="core",
    help="core: the plan of raft-ref check. adapter: that of raft-ref conform.",
)


@click.command("check rungs")
@_kind_option
@click.option(
    "--depth", type=click.Choice(DEPTHS), default="deep", help="List the searches of this depth."
)
def searches_command(*, kind: SubjectKind, depth: Depth) -> int:
    """List the searches of the plan, with their bounds and the known bugs found up to each."""
    show_table(searches_table(kind, depth))
    return 0


@click.command("mutants detection")
@_kind_option
@pass_options(Spreading)
@click.argument("path", metavar="FILE", type=click.Path(dir_okay=False, path_type=Path))
def detection_command(spreading: Spreading, /, *, kind: SubjectKind, path: Path) -> int:
    """Measure which search of the standard depth is the first to find each known bug.

    FILE gets a line for each search and mutant that was tried. Lines that it already has are not
    measured again. The plans use the files in model_check/plan/.

    Exit codes: 0 it was measured, 2 usage error, 4 interrupted: run it again to continue.
    """
    require_writable(path)
    try:
        stored = msgspec.json.Decoder(MatrixCell).decode_lines(
            path.read_bytes() if path.exists() else b""
        )
    except msgspec.DecodeError as error:
        raise click.ClickException(
            f"{path} has other contents: {error}; choose another file"
        ) from None
    known = {(cell.search, cell.mutant): cell for cell in stored}
    context = click.get_current_context()
    pool = context.with_resource(spreading.pool()) if spreading.is_spread() else None
    begun: dict[CellKey, Future[MatrixCell]] = {}

    def prefetch(keys: Sequence[CellKey]) -> None:
        if pool is not None:
            for search, mutant in keys[: pool.count]:
                if (search.name, mutant) not in known and (search, mutant) not in begun:
                    begun[search, mutant] = pool.submit(_measured, kind, search, mutant)

    def measure(search: PlannedSearch, mutant: str | None) -> MatrixCell:
        if (search.name, mutant) in known:
            return known[search.name, mutant]
        click.echo(f"{search.name} on {mutant or 'the unchanged core'}", err=True)
        cell = _measured(kind, search, mutant) if pool is None else begun[search, mutant].result()
        with path.open("ab") as file:
            file.write(msgspec.json.encode(cell) + b"\n")
        return cell

    cells = list(
        measure_matrix(plan_of(kind, "standard", ALL_FEATURES), KNOWN_BUGS, measure, prefetch)
    )
    path.write_bytes(msgspec.json.Encoder().encode_lines(cells))
    found = {cell.mutant for cell in cells if cell.found_by}
    click.echo(f"the searches find {len(found)} of the {len(KNOWN_BUGS)} known bugs")
    return 0


def _measured(kind: SubjectKind, search: PlannedSearch, mutant: str | None) -> MatrixCell:
    prepare_explorer()  # on the machine that measures, and before its clock starts
    return measure_cell(kind, search, mutant)
