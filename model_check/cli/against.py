"""``--against``: builds the *base*, the library as it was before the user's change."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import click

from model_check.cli.options.groups import option_field
from model_check.cli.options.library import library_command
from model_check.cli.options.usage import given, refuse
from model_check.cli.output import usable
from model_check.findings.signature import Baseline
from model_check.libraries.base import choose_base
from model_check.libraries.catalogue import LibraryChoice, LibraryError
from model_check.libraries.known_bugs import known_bugs_of
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.guided.against import comparison_with
from model_check.oracle.setup import ForeignSetup

_REMEDY = "Give --against a base that works, or leave it out"


class BuiltBase(NamedTuple):
    """The base's name for the user, and the command of its adapter or harness."""

    name: str
    choice: LibraryChoice
    """The base's release or sources. The copy of a Git revision lasts until the command ends."""
    command: tuple[str, ...]
    known: Baseline
    """The signatures of the known bugs that the base may have."""

    def compared_in(self, setup: ForeignSetup) -> ForeignSetup:
        """Return ``setup`` with this base.

        Raises:
            click.ClickException: if the base's adapter does not start with its options.
        """
        try:
            replace(setup.adapter, command=self.command).start().close()
        except AdapterFailed as failed:
            setup.adapter.start().close()  # the options may be wrong for both
            problem = f"the base, {self.name}, does not start: {failed.reason}"
            raise click.ClickException(f"{problem}. {_REMEDY}") from None
        comparison = comparison_with(self.command, self.known)
        click.get_current_context().call_on_close(comparison.close)
        return replace(setup, base=comparison)


@dataclass(frozen=True, kw_only=True)
class AgainstOptions:
    """The base with which a library is compared."""

    against: str | None = option_field(
        "--against",
        metavar="REVISION|VERSION|DIR",
        help="With --library: also build this revision of the checkout, release or directory, and "
        "fail only for what that base does not do.",
    )

    def built(self, checked: LibraryChoice | None) -> BuiltBase | None:
        """Return the base of the ``checked`` library, if one is given.

        Raises:
            click.ClickException: if it cannot be found or built.
        """
        if self.against is None:
            return None
        if checked is None:
            raise click.UsageError(
                "--against needs --library; for your own adapter, use --baseline"
            )
        refuse(given("update_baseline"), "would miss the old findings: leave out --against")
        context = click.get_current_context()
        scratch = Path(context.with_resource(TemporaryDirectory(prefix="raft-ref-base-"))).resolve()
        try:
            with usable(scratch):
                choice, name = choose_base(self.against, checked, scratch)
            bugs = known_bugs_of(checked.library)
        except LibraryError as error:
            raise click.ClickException(str(error)) from None
        own = library_command(checked)  # first, since a missing tool is not the base's fault
        try:
            command = library_command(choice, name=f"the base, {name}")
        except click.ClickException as error:
            reason = error.message.replace(str(scratch), name).replace("--source", "--against")
            raise click.ClickException(f"cannot build the base: {reason}. {_REMEDY}") from None
        if command == own:
            click.echo(f"warning: {name} has the same sources, so nothing can be new", err=True)
        if choice.version in checked.library.versions:
            bugs = [bug for bug in bugs if choice.version in bug.versions]
        known = tuple(signature for bug in bugs for signature in bug.signatures)
        return BuiltBase(name, choice, command, known)
