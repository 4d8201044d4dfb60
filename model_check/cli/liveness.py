"""``raft-ref liveness`` and ``conform liveness``: does a cluster make progress when links die?

Both fill a table. A row is a *topology*, a set of dead links; a column is a set of features of the
core, or the one adapter. Each cell searches for a *lasso*: a run into a cycle that can repeat for
ever without progress, although timers are fair and messages are faster than timers. The two
commands only build the columns; ``_request_from`` chooses the rows, and ``_check`` fills and prints
the table.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

import click

from model_check.cli.answers import give_answer
from model_check.cli.options.adapter import AdapterOptions, refuse_bad_options
from model_check.cli.options.budget import deadline_of, max_seconds_option
from model_check.cli.options.common import json_option
from model_check.cli.options.groups import (
    Parameter,
    group_field,
    option_field,
    parameter_field,
    pass_options,
)
from model_check.cli.options.settings import settings_field
from model_check.cli.options.usage import as_usage_error, given, refuse
from model_check.cli.options.values import CountOption
from model_check.cli.output_files import OutputDirectory
from model_check.cli.spreading import Spreading
from model_check.cli.status_line import live_status
from model_check.cli.verbose import verbose_option
from model_check.conform.answer.failure import failure_answer
from model_check.conform.report.failure import failure_report
from model_check.kernel.explore import Budget
from model_check.kernel.option import options_of
from model_check.liveness.adapter import TimedAdapter
from model_check.liveness.answer import liveness_answer
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.reconfigurations import FIXED, Reconfigurations
from model_check.liveness.report import liveness_report
from model_check.liveness.table import (
    FEATURE_SETS,
    OTHER_WORDS,
    LivenessCell,
    LivenessColumn,
    LivenessTable,
    compared_with_unchanged,
    core_column,
    features_in,
    require_call,
    table_rows,
)
from model_check.liveness.topology import MOST_ENUMERATED, SAMPLE, Topology, chosen_topologies
from model_check.liveness.variations import variation_cells
from model_check.output.files.failures import saving
from model_check.output.files.kinds import PAGE
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed

mutant_option = click.option(
    "--mutant",
    metavar="ID|FILE.py:FUNCTION",
    help="Check this mutant, or the core with your function in place of its own of that name.",
)


def _max_states_option(default: int) -> Parameter:
    return click.option(
        "--max-states",
        type=CountOption(1),
        default=default,
        help="Stop exploring a graph when it has this many states.",
    )


@dataclass(frozen=True, kw_only=True)
class _TableOptions:
    dead: tuple[str, ...] = option_field(
        "--dead",
        metavar="LINKS",
        multiple=True,
        help="The links that die, such as '1-2,3>1,4': between 1 and 2, from 3 to 1, and all "
        "of server 4; or none. May be repeated. By default, each topology in turn.",
    )
    flaky: str = option_field(
        "--flaky",
        metavar="LINKS",
        default="none",
        help="With --dead: links that may lose any message after the change.",
    )
    dead_before: str = option_field(
        "--dead-before",
        metavar="LINKS",
        default="none",
        help="With --dead: links that are dead before the change.",
    )
    assumptions: Assumptions = settings_field(Assumptions())
    seed: int = option_field(
        "--seed",
        type=CountOption(0),
        default=0,
        help="With 5 servers: the seed that draws the asymmetric topologies.",
    )
    max_states: int = parameter_field(_max_states_option(1_000_000))
    max_seconds: float | None = parameter_field(max_seconds_option)
    spreading: Spreading = group_field(Spreading)
    json_path: Path | None = parameter_field(json_option)
    html_path: Path | None = option_field(
        "--html",
        type=OutputDirectory({r"(index|case(-\d+){3})\.html": PAGE}),
        help="Write the table, and a page with the lassos of each failure, to this directory.",
    )


@dataclass(frozen=True, kw_only=True)
class _AdapterTableOptions(_TableOptions):
    max_states: int = parameter_field(_max_states_option(2_000))
    adapter: AdapterOptions = group_field(AdapterOptions)


@click.command("liveness")
@click.option(
    "--features",
    metavar="NAMES",
    multiple=True,
    help="Features of the core, with commas: pre-vote, sticky, check-quorum (all: these three), "
    f"{', '.join(OTHER_WORDS)}; with --members: single, joint, joint-manual, on-apply "
    "(which can get stuck for ever); or none. May be repeated. "
    f"By default: {'; '.join(FEATURE_SETS)}; with --members, each with single.",
)
@click.option(
    "--members",
    metavar="CONFIGURATIONS",
    default=FIXED,
    help="With --dead: the initial members, and those that an operator asks for in turn, such as "
    "1+2,1+2+L3,1+2+3. L3 is a learner.",
)
@mutant_option
@verbose_option
@pass_options(_TableOptions)
def liveness_command(
    options: _TableOptions, /, *, features: tuple[str, ...], members: str, mutant: str | None
) -> int:
    """Links fail: does the core end up with a leader that stays and commits?

    Checks every topology that has a mutually connected quorum, with four sets of features. Messages
    are assumed to be faster than timers, and timers to be fair. For one topology and one set of
    features, each failure is shown as a lasso.

    Without an option on the environment, such as --servers or --dead, it also varies losses,
    transfers, reads, snapshots, pipelining and members: with the features all, or those given.

    Exit codes: 0 live in every case; 1 a failure was found; 2 usage; 4 inconclusive.
    """
    if not options.dead:  # see `_request_from`
        refuse(given("members"), "needs --dead")
    request = _request_from(options, members)
    sets = features or FEATURE_SETS
    configurations = request.assumptions.configurations
    if configurations and not features:
        sets = tuple(f"{each},single".removeprefix("none,") for each in sets)
    with as_usage_error():
        for each in sets:
            Reconfigurations(configurations, features_in(each))
        columns = [core_column(request.assumptions.servers, each, mutant) for each in sets]
    if any("transfer" not in features_in(each) for each in sets):
        refuse(given("max_transfers", "transfer_to"), "needs --features with transfer")
    if all(each.servers.has_term_quotient for each in columns):
        refuse(given("terms_before", "terms_after"), "needs --features with noop")
    subject = "the core" if mutant is None else f"the mutant {mutant}"
    subject += f", with the features: {'; '.join(sets)}"
    on_worker = partial(_workers_cores, request.assumptions.servers, sets, mutant)
    is_plain = not given("dead", "members", *options_of(Assumptions))
    varied = partial(variation_cells, (features or ("all",)) if is_plain else (), mutant)
    return _check(options, request, subject, columns, on_worker, varied, mutant)


@click.command("conform liveness")
@verbose_option
@pass_options(_AdapterTableOptions)
def conform_liveness_command(options: _AdapterTableOptions, /) -> int:
    """Links fail: does an implementation end up with a leader that stays and commits?

    As raft-ref liveness, on the steps that are learnt from the adapter COMMAND. Each tick fires the
    timers that the adapter offers. A failure is repeated on a new process before it is shown.

    Exit codes: 0 live in every case; 1 a failure was found; 2 usage; 3 the adapter failed; 4
    inconclusive.
    """
    request = _request_from(options)
    adapter = options.adapter.with_servers(request.assumptions.servers)
    words = (word for pair in adapter.options for word in ("--option", "=".join(pair)))
    arguments = (*words, *adapter.arguments)
    try:
        with Learner(adapter, workers=1, deadline=request.budget.deadline) as learner:
            servers = TimedAdapter(learner)
            name = learner.table.init.name
            timers = ", ".join(["election_timeout", "heartbeat_timeout", *servers.offered])
            subject = f"{name}; its only timers: {timers}; election timers reset as in Figure 2"
            column = LivenessColumn(name, servers, "conform liveness", arguments)
            on_worker = partial(_workers_adapter, adapter, name, column.command, arguments)
            return _check(options, request, subject, [column], on_worker)
    except AdapterFailed as failed:
        refuse_bad_options(adapter, failed)
        report = failure_report("conform liveness", failed)
        index = options.html_path and options.html_path / "index.html"
        if index is not None:
            with saving(index):
                index.parent.mkdir(parents=True, exist_ok=True)
        answer = failure_answer(adapter, failed)
        return give_answer(answer, report, json_path=options.json_path, html_path=index)


class _TableRequest(NamedTuple):
    assumptions: Assumptions
    topologies: Sequence[Topology]
    description: str
    budget: Budget


def _request_from(options: _TableOptions, members: str = FIXED) -> _TableRequest:
    servers = options.assumptions.servers
    if not options.dead:  # they name servers, which an isomorphism would rename
        refuse(given("flaky", "dead_before", "transfer_to"), "needs --dead")
    if options.dead or servers != MOST_ENUMERATED:
        refuse(given("seed"), "needs --servers 5 without --dead")
    with as_usage_error():
        assumed = replace(
            options.assumptions,
            flaky=options.flaky,
            dead_before=options.dead_before,
            members=members,
        )
        topologies = [Topology.parse(servers, each) for each in options.dead]
        which = ""
        if not topologies:
            topologies, which = chosen_topologies(servers, SAMPLE, options.seed)
    budget = Budget(max_states=options.max_states, deadline=deadline_of(options.max_seconds))
    return _TableRequest(assumed, topologies, which, budget)


# A Ray worker makes its own columns, and caches them to reuse their learnt steps on each topology.
@cache
def _workers_cores(servers: int, sets: tuple[str, ...], mutant: str | None) -> list[LivenessColumn]:
    return [core_column(servers, each, mutant) for each in sets]


@cache
def _workers_adapter(
    adapter: Adapter, name: str, command: str, arguments: tuple[str, ...]
) -> list[LivenessColumn]:
    servers = TimedAdapter(Learner(adapter, workers=1))
    return [LivenessColumn(name, servers, command, arguments)]


def _check(
    options: _TableOptions,
    request: _TableRequest,
    subject: str,
    columns: Sequence[LivenessColumn],
    on_worker: Callable[[], Sequence[LivenessColumn]],
    varied: Callable[[Budget, Callable[[str], None]], Iterable[LivenessCell]] = lambda *_: (),
    mutant: str | None = None,
) -> int:
    """Check each column on each topology, write the table, and return the exit code.

    ``on_worker`` makes the columns again on a Ray worker. ``varied`` gives the cells for variations
    of the environment, such as losses and transfers.
    """
    assumptions = request.assumptions
    topologies = request.topologies
    budget, deadline = request.budget.begun()
    limit = replace(request.budget, deadline=None)

    def row_of(topology: Topology, *_: object) -> list[LivenessCell]:
        return table_rows([topology], on_worker(), assumptions, limit)[0]

    rows: list[list[LivenessCell]] = []
    if options.spreading.is_spread():
        rows += options.spreading.search_each(topologies, "dead links {}", row_of, deadline)
    with live_status("exploring") as update:  # rows that Ray did not finish are inconclusive
        rows += table_rows(topologies[len(rows) :], columns, assumptions, budget, update)
        variations = [*varied(budget, update)]
        table = LivenessTable(subject, request.description, rows, variations, mutant=mutant)
        if mutant is not None and (variations or not options.spreading.is_spread()):
            require_call(table, mutant)
        is_small = len(rows) == 1 and not options.spreading.is_spread()
        if mutant is not None and (variations or is_small):
            update("comparing with the unchanged core")
            table = compared_with_unchanged(table, budget)
    report = liveness_report(columns[0].command, table)
    exit_code = give_answer(liveness_answer(table), report, json_path=options.json_path)
    directory = options.html_path
    if directory is not None:
        # Imported here, since templates take time to import.
        from model_check.pages.liveness import write_liveness

        with saving(directory):
            write_liveness(table, directory)
    return exit_code
