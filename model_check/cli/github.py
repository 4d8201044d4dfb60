"""``--github``, with which a check also prints its findings as annotations for GitHub Actions.

The value is kept in click's context, so no command has to pass it on.
`model_check.cli.answers.give_answer` asks `wants_annotations`.
"""

import click


def _remember(context: click.Context, _option: object, is_given: bool) -> None:
    context.meta[__name__] = is_given


github_option = click.option(
    "--github",
    is_flag=True,
    expose_value=False,
    callback=_remember,
    help="Also print counterexamples, and any other failure, as GitHub annotations.",
)


def wants_annotations() -> bool:
    """Whether the running command has been given ``--github``."""
    context = click.get_current_context(silent=True)
    return context is not None and bool(context.meta.get(__name__))
