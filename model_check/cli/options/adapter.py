"""The options of the commands that start an adapter.

An *adapter* is the program through which the checker drives a user's Raft. `AdapterOptions` adds
``--option`` and ``--step-timeout`` to the options that choose the Raft, and builds its adapter. The
*project file* is the user's ``raft-ref.toml``.
"""

import shlex
from dataclasses import dataclass, replace

import click

from model_check.building.projects.file import PROJECT_FILE
from model_check.cli.options.building import build_session
from model_check.cli.options.groups import option_field
from model_check.cli.options.library import LibraryOptions
from model_check.cli.options.project import project_use
from model_check.cli.options.values import POSITIVE
from model_check.stepped.protocol.cluster import Adapter, OptionsRefused
from model_check.stepped.protocol.process import STEP_TIMEOUT, AdapterFailed
from raft_ref.support.systems import require


def option_pairs(
    _context: object, _option: object, texts: tuple[str, ...]
) -> tuple[tuple[str, str], ...]:
    """Parse ``--option NAME=VALUE``, and add the project file's options that it does not set."""
    pairs = [text.partition("=") for text in texts]
    for name, equals, value in pairs:
        if any("\ud800" <= each <= "\udfff" for each in name + value):
            raise click.BadParameter(f"{name} has bytes that are no UTF-8, which JSON cannot hold")
        if not name or not equals:
            raise click.BadParameter("an option of an adapter looks like NAME=VALUE")
    return tuple(
        sorted([*project_use().options.items(), *((name, value) for name, _, value in pairs)])
    )


def refuse_bad_options(adapter: Adapter, failed: AdapterFailed | None) -> None:
    """Raise a usage error if the adapter has ``failed`` only because of the user's options.

    The protocol's error 10 may also refuse a protocol version or a number of servers. So options
    are blamed only if the adapter starts without them.
    """

    def starts_with(*options: tuple[str, str]) -> bool:
        try:
            replace(adapter, options=options).start().close()
        except AdapterFailed:
            return False
        return True

    options = adapter.options
    if not (options and isinstance(failed, OptionsRefused)):
        return
    blamed = [
        option
        for option in options
        if starts_with(*(other for other in options if other != option))
    ]
    if (blamed or starts_with()) and not starts_with(*options):
        words = " ".join(
            f"--option {shlex.quote('='.join(option))}"
            + (f" of {adapter.project_file}" if option[0] in project_use().options else "")
            for option in blamed or options
        )
        raise click.ClickException(
            f"the adapter refuses {words} ({failed}): give another value, or leave it out"
        )


@dataclass(frozen=True, kw_only=True)
class AdapterOptions(LibraryOptions):
    """An adapter and its settings."""

    adapter_options: tuple[tuple[str, str], ...] = option_field(
        "--option",
        metavar="NAME=VALUE",
        multiple=True,
        callback=option_pairs,
        help="Pass an option to the adapter; may be repeated.",
    )
    step_timeout: float = option_field(
        "--step-timeout",
        type=POSITIVE,
        default=STEP_TIMEOUT,
        help="Seconds that the adapter has to answer a request; at least 60 for init.",
    )

    def unbuilt(self, servers: int) -> Adapter:
        """The adapter with this many servers, still without the command that a build gives it."""
        return Adapter(
            command=self.command,
            servers=servers,
            options=self.adapter_options,
            step_timeout=self.step_timeout,
            project_file=project_use().file,
        )

    def require_given(self) -> None:
        """Raise a usage error unless an adapter is given, and this system can run adapters."""
        if not (self.has_adapter or project_use().starts_adapter):
            raise click.UsageError(
                "Missing argument '-- COMMAND...', or --library NAME, or a "
                f'{PROJECT_FILE} with adapter = "COMMAND" under [conform]'
            )
        require("adapters")  # before workers are started

    def with_servers(self, servers: int) -> Adapter:
        """The adapter, with this many servers. It is built if need be.

        Raises:
            click.UsageError: if none is given.
            TargetError: if it cannot be built.
        """
        self.require_given()
        return self.target.adapter(self.unbuilt(servers), build_session())
