"""The options that commands share.

Those that set a field of `Bounds`, `Setup` or `Means` are made from its declaration; see
`model_check.kernel.option`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import fields
from math import isfinite
from os import cpu_count
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar, get_type_hints

import click
from click.core import ParameterSource

from model_check.cli.adjustments import adjustments
from model_check.cli.output import announce
from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import Beam, Budget
from model_check.kernel.means import COMPILED_ENGINES, Means
from model_check.kernel.option import Option, options_of
from model_check.kernel.symbolic.control import MOST_SYMBOLIC_NODES
from model_check.present.text.runs import Rendering
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from raft_ref.entry.systems import require
from spec.properties import PROPERTY_NAMES, WITHOUT_REDIRECTS

if TYPE_CHECKING:
    from _typeshed import DataclassInstance

_F = TypeVar("_F", bound=Callable[..., Any])
_T = TypeVar("_T")


class CountOption(click.IntRange):
    """An integer in a range, called a number in help texts and errors."""

    name = "number"


class PositiveNumber(click.FloatRange):
    """A finite number above 0; `click.FloatRange` alone accepts ``nan``."""

    name = "number"

    def __init__(self) -> None:
        super().__init__(0, min_open=True)

    def convert(
        self, value: float, param: click.Parameter | None, ctx: click.Context | None
    ) -> float:
        """The number.

        Raises:
            click.BadParameter: if ``value`` is not one.
        """
        number = float(super().convert(value, param, ctx))
        if not isfinite(number):
            self.fail(f"{value} is not a finite number.", param, ctx)
        return number


POSITIVE = PositiveNumber()

_UNITS = {"s|secs?|seconds?": 1, "m|mins?|minutes?": 60, "h|hours?": 3600}


class DurationOption(PositiveNumber):
    """A time such as ``90``, ``90s``, ``1.5m`` or ``1h 30min``, as seconds."""

    name = "duration"

    def convert(
        self, value: float | str, param: click.Parameter | None, ctx: click.Context | None
    ) -> float:
        """The seconds.

        Raises:
            click.BadParameter: if ``value`` is not a duration above 0.
        """
        with suppress(ValueError):
            return super().convert(float(value), param, ctx)
        seconds, rest = 0.0, str(value).lower()
        for names, factor in _UNITS.items():
            part = rf"(\d+(?:\.\d+)?) *(?:{names})(?![a-z])"
            seconds += sum(float(number) * factor for number in re.findall(part, rest))
            rest = re.sub(part, " ", rest)
        if rest.strip():
            self.fail(f"{value!r} is not a duration such as 90s, 2m or 1h30m.", param, ctx)
        return super().convert(seconds, param, ctx)


# --- options made from declarations --------------------------------------------------------------


def options_from(
    settings: type[DataclassInstance], *names: str, **defaults: object
) -> Callable[[_F], _F]:
    """Give a command the options that ``settings`` declares: all, or those of these ``names``.

    ``defaults`` take the place of those in the declaration.
    """
    types = get_type_hints(settings)
    defaults = {each.name: each.default for each in fields(settings)} | defaults
    options = [
        _option_from(name, declared, types[name], defaults[name])
        for name, declared in options_of(settings).items()
        if not names or name in names
    ]
    return lambda command: with_options(command, *options)


def _option_from(name: str, declared: Option, kind: object, default: object) -> Callable[[_F], _F]:
    flag = name.replace("_", "-")
    if name in _LISTS:
        read, metavar = _LISTS[name]
        return click.option(f"--{flag}", callback=read, metavar=metavar, help=declared.help)
    if name == "properties":
        choice = click.Choice(declared.choices)
        return click.option(
            "--property", name, type=choice, multiple=True, metavar="NAME", help=declared.help
        )
    if kind == str | None:
        return click.option(f"--{flag}", default=default, help=declared.help)
    if kind in (bool, bool | None):
        flag, of_type = f"{flag}/--no-{flag}", None
    else:
        of_type = (
            click.Choice(declared.choices) if declared.choices else CountOption(declared.least)
        )
    return click.option(
        f"--{flag}",
        type=of_type,
        default=default,
        help=declared.help,
    )


def _servers(_context: object, _option: object, text: str | None) -> tuple[int, ...]:
    if text is None:
        return ()
    try:
        return tuple(sorted({int(word) for word in text.split(",")}))
    except ValueError:
        raise click.BadParameter(f"{text!r} is not a list of servers such as 1,3") from None


def _items(_context: object, _option: object, text: str | None) -> tuple[str, ...]:
    return () if text is None else tuple(" ".join(line.split()) for line in text.split(","))


_LISTS: Mapping[str, tuple[Callable[..., tuple[object, ...]], str]] = {
    "only_timeout": (_servers, "SERVERS"),
    "script": (_items, "EVENTS"),
    "configurations": (_items, "SETS"),
}
"""The bounds that are lists: the function that reads each, and its placeholder in help texts."""


def chosen_options(context: click.Context, settings: type[DataclassInstance]) -> dict[str, Any]:
    """The values of the options that ``settings`` declares, but for those that have no effect.

    Raises:
        click.UsageError: if an option was given that needs another one.
    """
    return {
        name: context.params[name]
        for name, declared in options_of(settings).items()
        if name in context.params and _has_effect(context, name, declared.needs)
    }


def _has_effect(context: click.Context, name: str, needs: Iterable[str]) -> bool:
    for need in needs:
        other, _, value = need.partition(" ")
        if other not in context.params:  # the adapter decides that
            continue
        chosen = context.params[other]
        is_met = chosen in value.split(" or ") if value else chosen and chosen != "none"
        if not is_met:
            refuse(given(context, [name]), f"needs --{need}")
            return False
    return True


def bounds_from(context: click.Context) -> Bounds:
    """The bounds that the options describe.

    Raises:
        click.UsageError: if an option makes no sense, alone or with the others.
    """
    try:
        return Bounds(**chosen_options(context, Bounds))
    except ValueError as error:
        raise click.UsageError(str(error)) from None


def setup_from(context: click.Context) -> Setup:
    """The setup that the options describe.

    Raises:
        click.UsageError: if an option makes no sense, alone or with the others.
    """
    chosen, bounds = chosen_options(context, Setup), bounds_from(context)
    try:
        chosen["properties"] = chosen["properties"] or (
            PROPERTY_NAMES if bounds.redirects else WITHOUT_REDIRECTS
        )
        return Setup(
            bounds=bounds,
            core=context.params.get("core"),
            mutant=context.params.get("mutant"),
            **chosen,
        )
    except ValueError as error:
        raise click.UsageError(str(error)) from None


# --- how to explore, and for how long ------------------------------------------------------------


def beam_options(command: _F) -> _F:
    """Give ``command`` the options of a beam search, for `means_from`."""
    return with_options(
        command,
        click.option(
            "--search",
            type=click.Choice(["bfs", "beam"]),
            default="bfs",
            help="bfs: explore everything within the bounds. beam: go deeper, but follow only some "
            "of the states at each depth, so that bugs may be missed.",
        ),
        click.option(
            "--width",
            type=CountOption(1),
            default=Beam().width,
            help="With --search beam: how many states to follow at each depth, of those that look "
            "the same to the properties.",
        ),
        click.option(
            "--seed",
            type=CountOption(0),
            default=Beam().seed,
            help="Seed of the ladder's guided runs, or of the choice of --search beam. The same "
            "seed finds the same; a beam search also needs the same number of workers.",
        ),
    )


def means_from(context: click.Context) -> Means:
    """How to explore.

    Raises:
        click.UsageError: if an option was given that needs another one.
    """
    chosen, params = chosen_options(context, Means), context.params
    if params["engine"] == "symbolic" and params["servers"] > MOST_SYMBOLIC_NODES:
        raise click.UsageError(f"--engine symbolic takes at most {MOST_SYMBOLIC_NODES} servers")
    if params["search"] == "bfs":
        refuse(given(context, ["width", "seed"]), "needs --search beam")
        return Means(**chosen)
    if params["engine"] not in COMPILED_ENGINES:
        raise click.UsageError("--search beam needs --engine compiled or ray")
    return Means(**chosen, beam=Beam(width=params["width"], seed=params["seed"]))


def budget_options(command: _F) -> _F:
    """Give ``command`` the options that `budget_from` needs."""
    return with_options(
        command,
        click.option(
            "--max-states", type=CountOption(1), help="Stop when this many states are stored."
        ),
        max_seconds_option,
        click.option(
            "--max-memory",
            type=POSITIVE,
            help="Stop when this many GiB of memory are in use; by default, three quarters of what "
            "is free.",
        ),
        click.option(
            "--spill",
            type=click.Path(exists=True, file_okay=False, writable=True, path_type=Path),
            help="Keep the states in temporary files in this directory. Only their index needs "
            "memory then.",
        ),
    )


max_seconds_option = click.option(
    "--budget",
    "max_seconds",
    type=DurationOption(),
    help="Stop after this time, such as 90s or 2m, and report what was found until then.",
)
"""The option ``--budget``, for `deadline_of`."""


def deadline_of(max_seconds: float | None) -> Deadline:
    """The deadline of the command. Time runs from the start of the process, where that is known."""
    if (adjusted := adjustments().deadline) is not None:
        return adjusted()
    context = click.get_current_context(silent=True)
    started = None if context is None else context.find_object(float)
    return Deadline(max_seconds, started=started, on_phase=announce)


def budget_from(context: click.Context) -> Budget:
    """The limits on an exploration.

    Raises:
        click.UsageError: if a limit was given that the engine does not know.
    """
    params, memory = context.params, context.params["max_memory"]
    if memory is not None:
        _has_effect(context, "max_memory", ["engine compiled"])
    _has_effect(context, "spill", ["engine compiled"])
    if params["spill"] is not None:
        require("spill")
    return Budget(
        spill=params["spill"],
        max_states=params["max_states"],
        deadline=deadline_of(params["max_seconds"]),
        max_memory=None if memory is None else max(1, int(memory * 2**30)),
    )


# --- tools ---------------------------------------------------------------------------------------


def with_options(command: _F, *options: Callable[[_F], _F]) -> _F:
    """Give ``command`` these options, which its help text lists in this order."""
    for option in reversed(options):
        command = option(command)
    return command


def given(context: click.Context, names: Iterable[str]) -> list[str]:
    """The parameters among ``names`` that the command line sets, each as it is written there."""
    written = {
        parameter.name: "/".join(parameter.opts + parameter.secondary_opts)
        for parameter in context.command.params
    }
    return [
        written[name]
        for name in names
        if name in written and context.get_parameter_source(name) is ParameterSource.COMMANDLINE
    ]


def only_known(
    kind: str, known: Container[str], hint: str
) -> Callable[[object, object, tuple[str, ...]], tuple[str, ...]]:
    """The callback of an option that takes names of this ``kind``, and refuses unknown ones."""

    def checked(_context: object, _option: object, names: tuple[str, ...]) -> tuple[str, ...]:
        for each in names:
            if each not in known:
                raise click.BadParameter(f"there is no {kind} {each!r}: {hint}")
        return names

    return checked


id_option = click.option(
    "--id", "ids", multiple=True, help="Only this one; may be given several times."
)
"""The option ``--id``, as the parameter ``ids`` for `with_ids`."""


def with_ids(ids: tuple[str, ...], known: Mapping[str, _T], kind: str, listed_by: str) -> list[_T]:
    """The things with these ids; without any, all that are ``known``, which a command lists.

    Raises:
        click.BadParameter: if there is none with one of the ids.
    """
    for each in ids:
        if each not in known:
            reason = f"there is no {kind} {each!r}: see raft-ref {listed_by}"
            raise click.BadParameter(reason, click.get_current_context(), param_hint="--id")
    return [known[each] for each in ids or known]


def refuse(options: list[str], reason: str) -> None:
    """Refuse the first of ``options``, if there is one.

    Raises:
        click.UsageError: with the option and the ``reason``.
    """
    if options:
        raise click.UsageError(f"{options[0]} {reason}")


def _files(path: Path) -> Sequence[Path]:
    if not path.is_dir():
        return [path]
    files = sorted(file for file in path.iterdir() if file.is_file() and file.name[0] != ".")
    if not files:
        raise click.BadParameter(f"directory {str(path)!r} has no files")
    return files


files_argument = click.argument(
    "paths",
    metavar="FILE...",
    nargs=-1,
    required=True,
    type=click.Path(exists=True, allow_dash=True, path_type=Path),
    callback=lambda _, __, paths: tuple(file for path in paths for file in _files(path)),
)
"""Files to read, as arguments; ``-`` is standard input, and a directory stands for the files in
it."""


def jobs_option(help_text: str) -> Callable[[_F], _F]:
    """Give a command the option ``--jobs``."""
    return click.option(
        "--jobs",
        type=CountOption(1, 64),
        default=cpu_count() or 1,
        show_default="one per processor",
        help=help_text,
    )


json_option = click.option(
    "--json",
    "json_path",
    type=click.Path(dir_okay=False, allow_dash=True, path_type=Path),
    help="Write a JSON report to this file. With -, write it to standard output instead of the "
    "summary.",
)
"""The option ``--json``, as the parameter ``json_path``."""


show_option = click.option(
    "--show",
    type=click.Choice(["table", "mermaid", "pytest"]),
    default="table",
    help="How to show a counterexample: as a table, a Mermaid diagram or a pytest test. With a "
    "diagram or a test, everything else goes to standard error.",
)
"""The option ``--show``, as a `Rendering`."""


def refuse_to_share_stdout(rendering: Rendering, json_path: Path | None) -> None:
    """Refuse to write both a report and a counterexample to standard output.

    Raises:
        click.UsageError: if the options ask for it.
    """
    if rendering != "table" and str(json_path) == "-":
        refuse(["--json -"], f"does not go with --show {rendering}: write the report to a file")
