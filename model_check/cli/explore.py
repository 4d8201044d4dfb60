"""``raft-ref explore``: a run of Raft in the browser, step by step.

The options name one thing to explore: an adapter, a trace, a wire (recorded messages), a saved run,
or the reference core. ``_beginning`` loads it, and returns the explorer's pages with the *address*
of the first, the query string that describes a run and a position in it. The command then serves
the pages on this machine.
"""

import webbrowser
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import get_args
from urllib.parse import urlencode

import click

from model_check.adequacy import OF_RECORDING
from model_check.cli.exit_codes import EXIT_CODES
from model_check.cli.explore_saved import open_on_core, pages_of_core, remark_on_ending
from model_check.cli.options.adapter import option_pairs, refuse_bad_options
from model_check.cli.options.building import build_session
from model_check.cli.options.groups import (
    group_field,
    names_in,
    option_field,
    parameter_field,
    pass_options,
)
from model_check.cli.options.library import LibraryOptions
from model_check.cli.options.profile import PAPER_OR_HARMLESS, profile_option
from model_check.cli.options.untested import untested_option
from model_check.cli.options.usage import given
from model_check.cli.output import readable
from model_check.cli.saved_runs import ReplayedCore, read_schedule
from model_check.cli.trace import incomplete_option, reporting_full_disk
from model_check.cli.wire import corrections_in
from model_check.explorer.address import MOST_SERVERS, ClusterAddress, RunAddress
from model_check.explorer.answers import ExplorerPages
from model_check.explorer.moves import AddressError
from model_check.explorer.recordings import setup_for
from model_check.explorer.schedules import on_adapter
from model_check.explorer.server import serve
from model_check.explorer.subjects import adapter_subject
from model_check.explorer.traces import traced_run
from model_check.explorer.wires import wire_run
from model_check.inputs.finding import files_in
from model_check.raft.setup import NETWORK_NAMES, NetworkName
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import NetworkPart, Schedule
from model_check.stepped.schedules.steps import TextSchedule
from model_check.trace.check import check_trace
from model_check.trace.files import TraceFormat, read_trace
from model_check.trace.steps import TraceError
from model_check.wire.files import read_and_check_wire
from model_check.wire.report import wire_report
from spec.monitor.fallbacks import fallbacks_for, with_conditional
from spec.monitor.profiles import Profile

_MODES = {
    "command": {"replay", "profile", "option", "servers", "network", "at"},
    "trace": {"format", "profile", "incomplete", "allow_untested", "at"},
    "wire": {"fields", "allow_untested", "at"},
    "replay": {"core", "mutant", "profile", "at"},
    "mutant": {"servers", "network", "profile", "at"},
    "core": {"servers", "network", "profile", "at"},
    "open": set(),
    "at": {"profile"},
}
"""Each parameter that says what to explore, with the parameters that may accompany it."""
_LINK_CAPACITY = 99
"""The number of messages that a link of the network ``fifo`` holds."""


@dataclass(frozen=True, kw_only=True)
class _Subject(LibraryOptions):
    """The options that say what to explore."""

    replayed: ReplayedCore = group_field(ReplayedCore)
    open: str | None = option_field(
        "--open",
        metavar="NAME",
        help="Begin with a scenario, such as figure-8, with a finding, or with the run of a mutant "
        "or without a rule.",
    )
    replay: Path | None = option_field(
        "--replay",
        type=click.Path(exists=True, dir_okay=False, path_type=Path),
        help="Begin with the run in a report of raft-ref check --json, or in a schedule. It is "
        "played on the adapter, or else on the core or mutant that the file names.",
    )
    trace: tuple[Path, ...] = option_field(
        "--trace",
        type=click.Path(exists=True, path_type=Path),
        multiple=True,
        help="Step through a trace; may be repeated for the files of several servers. A directory, "
        "such as that of raft-ref cluster run, stands for all files below it.",
    )
    wire: Path | None = option_field(
        "--wire",
        type=click.Path(exists=True, dir_okay=False, path_type=Path),
        help="Step through recorded messages, from the first finding of raft-ref wire.",
    )
    fields: Path | None = option_field(
        "--fields",
        type=click.Path(exists=True, dir_okay=False, path_type=Path),
        help="A TOML file that corrects how the wire is read.",
    )
    at: str | None = option_field(
        "--at",
        metavar="ADDRESS",
        help="Begin at the URL of a page or a link. If it names code of yours, add that --core or "
        "--mutant.",
    )
    format: TraceFormat = option_field(
        "--format",
        type=click.Choice(get_args(TraceFormat)),
        default="raft-ref",
        help="Format of the trace.",
    )
    incomplete: bool = parameter_field(incomplete_option)
    allow_untested: frozenset[str] = parameter_field(untested_option(OF_RECORDING))
    profile: Profile | None = parameter_field(profile_option(PAPER_OR_HARMLESS))
    option: tuple[tuple[str, str], ...] = option_field(
        "--option",
        metavar="NAME=VALUE",
        multiple=True,
        callback=option_pairs,
        help="Pass an option to the adapter; may be repeated.",
    )
    servers: int = option_field(
        "--servers",
        type=click.IntRange(1, MOST_SERVERS),
        default=3,
        show_default="3, or as the variant declares",
        help="Number of servers.",
    )
    network: NetworkName = option_field(
        "--network",
        type=click.Choice(NETWORK_NAMES),
        default="replayable",
        help="How messages travel.",
    )


@click.command("explore")
@pass_options(_Subject)
@click.option("--port", type=click.IntRange(0, 65535), default=0, help="By default, any free port.")
@click.option("--browser/--no-browser", default=True, help="Open the page in the browser.")
def explore_command(subject: _Subject, /, *, port: int, browser: bool) -> int:
    """Take a run of Raft step by step, in the browser.

    Choose what happens next: a timeout, a client request, a crash, or the fate of a message. The
    page says what each server would do, why it refuses, and which properties and rules hold. The
    servers run the reference core, a --mutant or --core, or the implementation that COMMAND starts.
    A mutant of raft-ref mutants list opens with the run to its violation.

    The program listens on this machine only, until it is interrupted.

    Exit codes: 0 when it is interrupted, 2 usage error or malformed input, 3 the adapter failed.
    """
    values = vars(subject) | vars(subject.replayed)
    chosen = {name for name in names_in(_Subject) if values[name] and given(name)}
    _refuse_mixtures({"command" if name in names_in(LibraryOptions) else name for name in chosen})
    try:
        pages, first = _beginning(subject, [*_arguments(subject, chosen)])
        if subject.at is not None:
            first = _query_in(subject.at)
        address, _ = pages.requested(first)
        _require_named_core(address, subject.replayed)
        pages.part(str(address))  # so that an error ends the command
    except (AddressError, TraceError) as error:
        raise click.ClickException(str(error)) from None
    except AdapterFailed as failed:
        click.echo(f"adapter-failed: {failed}", err=True)
        return EXIT_CODES["adapter-failed"]

    def show(url: str) -> None:
        click.echo(f"{url}\nCtrl-C ends it.")
        if browser:
            webbrowser.open(url)

    try:
        with suppress(KeyboardInterrupt):
            serve(pages, first, port, show)
    except OSError as error:
        raise click.ClickException(f"cannot listen on port {port}: {error.strerror}") from None
    return 0


def _refuse_mixtures(names: set[str]) -> None:
    mode = next((name for name in _MODES if name in names), "")
    if others := names - {mode} - _MODES.get(mode, {"servers", "network"}):
        chosen = {"": "the reference core", "command": "an adapter"}.get(mode, f"--{mode}")
        raise click.UsageError(f"--{min(others).replace('_', '-')} does not go with {chosen}")
    if "replay" in names and names & {"servers", "network"}:
        raise click.UsageError("a schedule names its servers and its network itself")
    if "at" in names and mode != "command" and names & {"servers", "network"}:
        raise click.UsageError("an address names its servers and its network itself")


def _query_in(address: str) -> str:
    """Return the query string of a URL or a link; it may also be given by itself."""
    address = address.strip().partition("#")[0]
    if "?" in address or "://" not in address:
        return address.split("?", 1)[-1]
    if not address.endswith(("/", "/index.html")):
        raise AddressError(f"{address} holds no run: copy the URL that the browser shows")
    return ""


def _require_named_core(first: RunAddress, replayed: ReplayedCore) -> None:
    named = replayed.given()
    shown = first.cluster.named_core
    if not named.is_reference and named != shown:
        raise click.UsageError(f"the address is not a run of {named}: leave out {named.option}")


def _arguments(subject: _Subject, chosen: set[str]) -> Iterator[str]:
    """Yield the command-line arguments that go with an address to open it again."""
    single: dict[str, object] = {
        "fields": subject.fields,
        "format": subject.format,
        "wire": subject.wire,
    }
    if subject.has_adapter:  # the address has these for a core
        single |= {"network": subject.network, "replay": subject.replay, "servers": subject.servers}
    yield from (f"--{name}={value}" for name, value in single.items() if name in chosen)
    yield from (f"--trace={path}" for path in subject.trace)
    yield from ["--incomplete"] if subject.incomplete else []
    yield from (f"--allow-untested={name}" for name in sorted(subject.allow_untested))
    yield from (f"--option={name}={value}" for name, value in subject.option)
    if subject.profile is not None and "profile" in chosen:
        yield f"--profile={subject.profile.name}"
    if subject.has_adapter:
        yield from subject.target.arguments


def _beginning(subject: _Subject, arguments: list[str]) -> tuple[ExplorerPages, str]:
    """Return the explorer's pages, and the query string of the first page to show."""
    if subject.has_adapter:
        return _of_adapter(subject, arguments)
    if subject.trace:
        return _of_trace(subject, arguments)
    if subject.wire is not None:
        return _of_wire(subject.wire, subject, arguments)
    if subject.replay is not None:
        return open_on_core(subject.replay, subject.replayed, subject.profile, arguments)
    named = subject.replayed.given()
    cluster = {"servers": subject.servers, "network": subject.network}
    pages = pages_of_core(named, subject.profile, arguments)
    options = {it: cluster[it] for it in cluster if given(it)}
    if subject.open or (named.mutant and not named.is_own and not options):
        return pages, urlencode({"open": subject.open or named.mutant})
    return pages, urlencode({**named.settings, **options})


def _of_adapter(subject: _Subject, arguments: list[str]) -> tuple[ExplorerPages, str]:
    network = NetworkPart(name=subject.network, max_in_flight=_LINK_CAPACITY)
    schedule: Schedule | TextSchedule = Schedule(subject.servers, {}, network, "", ())
    if subject.replay is not None:
        schedule = read_schedule(subject.replay)
    schedule = replace(schedule, options=schedule.options | dict(subject.option))
    target = subject.target
    profile = subject.profile or target.first_profile(schedule.options.items())
    setup = setup_for(schedule, subject.command, profile)
    setup = replace(setup, adapter=target.adapter(setup.adapter, build_session()))
    try:
        learner = click.get_current_context().with_resource(Learner(setup.adapter, workers=1))
    except AdapterFailed as failed:
        refuse_bad_options(setup.adapter, failed)
        raise
    fallbacks = with_conditional(fallbacks_for(subject.profile or target.limiting_profile))
    servers = replace(adapter_subject(setup, learner), fallbacks=fallbacks)
    pages = ExplorerPages(given={"adapter": servers}, arguments=arguments)
    pages.inputs.add([*setup.adapter.named_files, *target.python_files()])
    played = on_adapter(schedule, setup)
    first = pages.address_of(ClusterAddress(of="adapter"), played.actions)
    remark_on_ending(pages, first, schedule, played.unmet)
    return pages, str(first)


def _of_trace(subject: _Subject, arguments: list[str]) -> tuple[ExplorerPages, str]:
    with readable(), reporting_full_disk():
        paths = files_in(subject.trace)
        verdict = check_trace(
            read_trace(paths, subject.format),
            subject.format,
            profile=subject.profile,
            is_incomplete=subject.incomplete,
            allow_untested=subject.allow_untested,
        )
    pages = ExplorerPages(given={"trace": traced_run(verdict)}, arguments=arguments)
    pages.inputs.add(paths)
    return pages, str(pages.address_of(ClusterAddress(of="trace"), ()))


def _of_wire(path: Path, subject: _Subject, arguments: list[str]) -> tuple[ExplorerPages, str]:
    with readable(path):
        wire, verdict = read_and_check_wire(path, corrections_in(subject.fields))
    if wire is None:
        raise click.ClickException(verdict.reasons[0])
    if not wire.servers:
        raise click.ClickException(f"{path} has no line of a server, so there is nothing to show")
    run = wire_run(wire, wire_report([verdict], subject.allow_untested))
    pages = ExplorerPages(given={"wire": run}, arguments=arguments)
    pages.inputs.add(filter(None, (path, subject.fields)))
    return pages, str(pages.address_of(ClusterAddress(of="wire"), ()))
