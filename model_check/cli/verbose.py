"""``--verbose``. Printing and progress both depend on it, so the context keeps its value."""

import click
from click.core import ParameterSource


def _remember(context: click.Context, _option: object, is_given: bool) -> None:
    context.meta[__name__] = is_given


verbose_option = click.option(
    "--verbose",
    "-v",
    is_flag=True,
    envvar="RAFT_REF_VERBOSE",
    expose_value=False,
    callback=_remember,
    help="Print every finding, step and figure, instead of an answer that fits one screen.",
)


def be_verbose() -> None:
    """Let the running command print everything, as with ``--verbose``."""
    click.get_current_context().meta[__name__] = True


def is_verbose() -> bool:
    """Whether the running command prints everything: it has no short answer, or the user has
    given ``--verbose``, or has asked for whole runs with ``--show``."""
    context = click.get_current_context(silent=True)
    if context is None or context.get_parameter_source("show") is ParameterSource.COMMANDLINE:
        return True
    return bool(context.meta.get(__name__, True))
