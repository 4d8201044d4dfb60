"""The options that set a field of `Bounds`, `Setup` or other settings.

Each is made from the declaration of its field; see `model_check.kernel.option`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, TypeVar, get_type_hints

import click

from model_check.cli.options.groups import (
    Parameter,
    composite_field,
)
from model_check.cli.options.usage import as_usage_error, given, refuse
from model_check.cli.options.values import CountOption
from model_check.kernel.option import Option, options_of
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from spec.properties import PROPERTY_NAMES, RUN_PROPERTIES, WITHOUT_REDIRECTS

if TYPE_CHECKING:
    from _typeshed import DataclassInstance

_S = TypeVar("_S", bound="DataclassInstance")

NETWORK = ("network", "max_in_flight", "loss")
"""The fields of `Setup` that describe the network."""


def settings_field(defaults: _S, *names: str) -> _S:
    """A field of a group: ``defaults``, changed by the options that its class declares.

    The command gets all of these options, or those of the ``names``. One that has no effect beside
    the others is refused if it is given, and otherwise keeps its default.
    """
    types = get_type_hints(type(defaults))
    declared = {
        name: each
        for name, each in options_of(type(defaults)).items()
        if not names or name in names
    }

    def read(context: click.Context) -> _S:
        effective = (name for name in declared if _has_effect(context, name, declared[name].needs))
        with as_usage_error():
            return replace(defaults, **{name: context.params[name] for name in effective})

    options = [
        _option_from(name, each, types[name], getattr(defaults, name))
        for name, each in declared.items()
    ]
    return composite_field(options, read)


def _option_from(name: str, declared: Option, kind: object, default: object) -> Parameter:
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


def _has_effect(context: click.Context, name: str, needs: Iterable[str]) -> bool:
    for need in needs:
        other, _, value = need.partition(" ")
        if other not in context.params:  # the adapter decides that
            continue
        chosen = context.params[other]
        is_met = chosen in value.split(" or ") if value else chosen and chosen != "none"
        if not is_met:
            refuse(given(name), f"needs --{need}")
            return False
    return True


def completed_setup(
    chosen: Setup, bounds: Bounds, *, core: str | None = None, mutant: str | None = None
) -> Setup:
    """A setup from `settings_field`, with the rest of what it checks. Without ``--property``, all
    properties are checked that the bounds give a meaning.

    Raises:
        click.UsageError: if there is no such core or mutant, or both are given.
    """
    properties = chosen.properties or (PROPERTY_NAMES if bounds.redirects else WITHOUT_REDIRECTS)
    with as_usage_error():
        return replace(chosen, bounds=bounds, properties=properties, core=core, mutant=mutant)


def require_explorable(properties: tuple[str, ...]) -> None:
    """Check the values of ``--property`` for an exploration.

    Raises:
        click.UsageError: if only runs check one of them.
    """
    for name in (each.name for each in RUN_PROPERTIES if each.name in properties):
        raise click.UsageError(
            f"--property {name}: an exploration cannot check it; raft-ref check and raft-ref "
            "conform do, without bounds and --property"
        )
