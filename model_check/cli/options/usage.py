"""Which options a command line gives, and refusing those that make no sense in it.

Click cannot say that one option needs or excludes another. So commands write, for example,
``refuse(given("width"), "needs --search beam")``, which does nothing unless ``--width`` was given.
"""

from collections.abc import Iterator
from contextlib import contextmanager

import click
from click.core import ParameterSource


def given(*names: str) -> list[str]:
    """Return the flags, such as ``--seed``, of those parameters that the command line sets.

    Raises:
        KeyError: if the command has no parameter of one of the names.
    """
    context = click.get_current_context()
    written = {
        parameter.name: "/".join(parameter.opts + parameter.secondary_opts)
        for parameter in context.command.params
    }
    asked = {name: written[name] for name in names}
    return [
        words
        for name, words in asked.items()
        if context.get_parameter_source(name) is ParameterSource.COMMANDLINE
    ]


def refuse(options: list[str], reason: str) -> None:
    """Refuse the first of ``options``, if there is one.

    Raises:
        click.UsageError: with the option and the ``reason``.
    """
    if options:
        raise click.UsageError(f"{options[0]} {reason}")


@contextmanager
def as_usage_error() -> Iterator[None]:
    """Report a `ValueError`, with which settings refuse their values, as a `click.UsageError`."""
    try:
        yield
    except ValueError as error:
        raise click.UsageError(str(error)) from None
