"""The options that set a field of `Bounds`, `Setup` or other settings.

Each is made from the declaration of its field; see `model_check.kernel.option`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import fields
from typing import TYPE_CHECKING, Any, TypeVar, get_type_hints

import click

from model_check.cli.options.groups import with_options
from model_check.cli.options.usage import given, refuse
from model_check.cli.options.values import CountOption
from model_check.kernel.option import Option, options_of
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from spec.properties import PROPERTY_NAMES, WITHOUT_REDIRECTS

if TYPE_CHECKING:
    from _typeshed import DataclassInstance

_F = TypeVar("_F", bound=Callable[..., Any])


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
