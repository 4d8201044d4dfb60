"""Options that belong together are the fields of a dataclass, which a command gets as one value.

>>> from dataclasses import dataclass
>>> @dataclass(frozen=True, kw_only=True)
... class Greeting:
...     name: str = option_field("--name", default="world")
...     times: int = option_field("--times", default=1)
>>> @click.command()
... @pass_options(Greeting)
... def greet(greeting: Greeting, /) -> Greeting:
...     return greeting
>>> greet.main(["--times", "2"], standalone_mode=False)
Greeting(name='world', times=2)

The help text lists options in the order of the fields. mypy checks each use of a field, and
``tests/cli/test_typed_options.py`` checks that click gives it a value of its type.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import field, fields
from functools import wraps
from typing import TYPE_CHECKING, Any, Concatenate, NamedTuple

import click

if TYPE_CHECKING:
    from _typeshed import DataclassInstance

type Parameter = Callable[[Callable[..., Any]], Callable[..., Any]]
"""A decorator of `click.option` or `click.argument`."""


class _Declaration(NamedTuple):
    parameters: Callable[[str], Sequence[Parameter]]
    """Given the name of the field."""
    read: Callable[[click.Context], object] | None = None
    """None if the field has the value of its only parameter."""


def option_field(*flags: str, **attributes: Any) -> Any:
    """A field that one option sets. The arguments are those of `click.option`, without a name."""
    return _field(_Declaration(lambda name: [click.option(*flags, name, **attributes)]))


def parameter_field(parameter: Parameter) -> Any:
    """A field that an argument sets, or an option that is declared elsewhere."""
    return _field(_Declaration(lambda _: [parameter]))


def composite_field[T](parameters: Sequence[Parameter], read: Callable[[click.Context], T]) -> T:
    """A field whose value ``read`` makes from several parameters."""
    made: T = _field(_Declaration(lambda _: parameters, read))
    return made


def group_field[G: "DataclassInstance"](group: type[G]) -> G:
    """A field that is a group of options itself."""
    return composite_field([*_parameters_of(group)], lambda context: read_options(group, context))


def _field(declaration: _Declaration) -> Any:
    return field(metadata={_Declaration: declaration})


def pass_options[G: "DataclassInstance", **P, T](
    group: type[G],
) -> Callable[[Callable[Concatenate[G, P], T]], Callable[P, T]]:
    """Give a command the options of ``group``, and pass their values as its first argument."""

    def decorate(command: Callable[Concatenate[G, P], T]) -> Callable[P, T]:
        @wraps(command)
        def with_group(*arguments: P.args, **others: P.kwargs) -> T:
            for name in names_in(group):
                del others[name]
            return command(read_options(group, click.get_current_context()), *arguments, **others)

        for each in reversed([*_parameters_of(group)]):
            each(with_group)
        return with_group

    return decorate


def read_options[G: "DataclassInstance"](group: type[G], context: click.Context) -> G:
    """The values that the command line of ``context`` gives the options of ``group``.

    Raises:
        click.UsageError: if they make no sense together.
    """
    values: dict[str, object] = {}
    with context.scope(cleanup=False):
        for name, declaration in _declarations(group):
            if declaration.read is None:
                (parameter,) = declaration.parameters(name)
                values[name] = context.params[_name_of(parameter)]
            else:
                values[name] = declaration.read(context)
    return group(**values)


def names_in(group: type[DataclassInstance]) -> tuple[str, ...]:
    """The names of the parameters of ``group``."""
    return tuple(map(_name_of, _parameters_of(group)))


def _declarations(group: type[DataclassInstance]) -> Iterator[tuple[str, _Declaration]]:
    return ((each.name, each.metadata[_Declaration]) for each in fields(group))


def _parameters_of(group: type[DataclassInstance]) -> Iterator[Parameter]:
    for name, declaration in _declarations(group):
        yield from declaration.parameters(name)


def _name_of(parameter: Parameter) -> str:
    """The name under which click passes the value."""
    (made,) = click.command("unused")(parameter(lambda: None)).params
    return str(made.name)
