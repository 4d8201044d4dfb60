"""Makes command-line options from the fields of `Bounds`, `Setup` and other settings.

Each field declares its help text and its choices; see `model_check.kernel.option`.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, get_type_hints

import click

from model_check.cli.options.groups import Parameter, composite_field
from model_check.cli.options.usage import as_usage_error, given, refuse
from model_check.cli.options.values import CountOption
from model_check.kernel.option import Option, options_of
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from spec.properties import PROPERTY_NAMES, RUN_PROPERTIES, WITHOUT_REDIRECTS

if TYPE_CHECKING:
    from _typeshed import DataclassInstance


NETWORK = ("network", "max_in_flight", "loss")
"""The fields of `Setup` that describe the network."""


def settings_field[S: "DataclassInstance"](defaults: S, *names: str) -> S:
    """Return a field for an options dataclass (see `groups`). Its value is ``defaults``, with the
    values from the command line filled in.

    The command gets an option for each field in ``names``, or without ``names`` for every field
    that declares an option. If an option needs another that is not set, giving it is a usage error.
    """
    types = get_type_hints(type(defaults))
    declared = {
        name: each
        for name, each in options_of(type(defaults)).items()
        if not names or name in names
    }

    def read(context: click.Context) -> S:
        effective = (name for name in declared if _check_needs(context, name, declared[name].needs))
        values = {name: context.params[name] for name in effective}
        if any(map(str.islower, values.get("properties", ()))):  # only its variant knows the name
            values |= {name: context.params.get(name) for name in ("core", "mutant")}
        with as_usage_error():
            return replace(defaults, **values)

    options = [
        _option_from(name, each, types[name], getattr(defaults, name))
        for name, each in declared.items()
    ]
    return composite_field(options, read)


class _PropertyName(click.Choice[str]):
    """A built-in property, or a name in lower case, as a variant's own properties have."""

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        return value if value.islower() else super().convert(value, param, ctx)


def _option_from(name: str, declared: Option, kind: object, default: object) -> Parameter:
    """Return the click option for the field ``name``, whose type is ``kind``."""
    flag = name.replace("_", "-")
    if name in _LISTS:
        read, metavar = _LISTS[name]
        return click.option(f"--{flag}", callback=read, metavar=metavar, help=declared.help)
    if name == "properties":
        choice = _PropertyName(declared.choices)
        return click.option(
            "--property", name, type=choice, multiple=True, metavar="NAME", help=declared.help
        )
    if kind == str | None:
        return click.option(f"--{flag}", default=default, help=declared.help)
    of_type: click.Choice[str] | CountOption | None
    if kind in (bool, bool | None):
        flag = f"{flag}/--no-{flag}"
        of_type = None
    elif declared.choices:
        of_type = click.Choice(declared.choices)
    else:
        of_type = CountOption(declared.least)
    return click.option(f"--{flag}", type=of_type, default=default, help=declared.help)


def _parse_servers(_context: object, _option: object, text: str | None) -> tuple[int, ...]:
    if text is None:
        return ()
    try:
        return tuple(sorted({int(word) for word in text.split(",")}))
    except ValueError:
        raise click.BadParameter(f"{text!r} is not a list of servers such as 1,3") from None


def _parse_items(_context: object, _option: object, text: str | None) -> tuple[str, ...]:
    return () if text is None else tuple(" ".join(line.split()) for line in text.split(","))


_LISTS: Mapping[str, tuple[Callable[..., tuple[object, ...]], str]] = {
    "only_timeout": (_parse_servers, "SERVERS"),
    "script": (_parse_items, "EVENTS"),
    "configurations": (_parse_items, "SETS"),
}
"""The bounds that are lists: the function that reads each, and its placeholder in help texts."""


def _check_needs(context: click.Context, name: str, needs: Iterable[str]) -> bool:
    """Return whether all ``needs`` of the option ``name`` are met. If not, and the user has given
    the option, raise a usage error.

    The need ``"rules"`` asks that ``--rules`` is on, and ``"engine compiled or ray"`` that
    ``--engine`` has one of those values.
    """
    for need in needs:
        other, _, allowed = need.partition(" ")
        if other not in context.params:  # this command leaves that setting to the adapter
            continue
        actual = context.params[other]
        is_met = actual in allowed.split(" or ") if allowed else actual and actual != "none"
        if not is_met:
            refuse(given(name), f"needs --{need}")
            return False
    return True


def completed_setup(
    chosen: Setup, bounds: Bounds, *, core: str | None = None, mutant: str | None = None
) -> Setup:
    """Return ``chosen`` with the bounds, core and mutant filled in. If ``--property`` was not
    given, it checks every property that applies within ``bounds``.

    Raises:
        click.UsageError: if there is no such core or mutant, or both are given.
    """
    properties = chosen.properties or (PROPERTY_NAMES if bounds.redirects else WITHOUT_REDIRECTS)
    with as_usage_error():
        setup = replace(chosen, bounds=bounds, properties=properties, core=core, mutant=mutant)
        if setup.rules:
            setup.additions.require_figure_3(properties)
    return setup


def require_explorable(properties: tuple[str, ...]) -> None:
    """Check the values of ``--property`` for an exploration.

    Raises:
        click.UsageError: if a property can be checked on single runs only.
    """
    for name in (each.name for each in RUN_PROPERTIES if each.name in properties):
        raise click.UsageError(
            f"--property {name}: an exploration cannot check it; raft-ref check and raft-ref "
            "conform do, without bounds and --property"
        )
