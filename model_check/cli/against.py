"""``--against``: builds the *base*, the library or project as it was before the user's change."""

from __future__ import annotations

from contextlib import closing, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import click

from model_check.cli.options.building import building, tell
from model_check.cli.options.groups import option_field
from model_check.cli.options.library import library_command
from model_check.cli.options.project import project_command, project_use
from model_check.cli.options.usage import given, refuse
from model_check.cli.output import usable
from model_check.findings.signature import Baseline
from model_check.stepped.protocol.cluster import Adapter, OptionsRefused
from model_check.stepped.protocol.declarations import HAS_EQUAL_TIMEOUTS, REPEAT, WIDE_LIMITS
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.self_test.checks import self_test
from model_check.stepped.servers.against import BaseDifferences, comparison_with
from model_check.stepped.setup import ForeignSetup
from model_check.targets.base import choose_base, with_adapters
from model_check.targets.catalogue import LibraryChoice
from model_check.targets.checkout import Tree
from model_check.targets.errors import TargetError
from model_check.targets.known_bugs import known_bugs_of
from model_check.targets.projects.base import built_base, choose_project_base
from model_check.targets.projects.file import Project
from raft_ref.features import MEMBERSHIP
from raft_ref.files.text import listed

_REMEDY = "Give --against a base that works, or leave it out"
_UNCHANGED = "warning: {} has the same sources, so nothing can be new"


class BuiltBase(NamedTuple):
    """The base's name for the user, and the command of its adapter or harness."""

    name: str
    choice: LibraryChoice | Project
    """The base's release or sources. The copy of a Git revision lasts until the command ends."""
    command: tuple[str, ...]
    known: Baseline
    """The signatures of the known bugs that the base may have."""
    tree: Tree | None = None
    """The files from which a project's base was built."""
    is_unchanged: bool = False
    """Whether it has the same sources as the checked build."""

    def compared_in(self, setup: ForeignSetup) -> ForeignSetup:
        """Return ``setup`` with this base.

        Raises:
            click.ClickException: if the base's adapter does not start with its options.
        """
        today = _handshake(setup.adapter)  # first, since the options may be wrong for both
        options = self._own_options(setup.adapter)
        plainest = BaseDifferences(options, has_fixed_members=True).applied_to(setup.adapter)
        try:
            init = _handshake(replace(plainest, command=self.command))
        except AdapterFailed as failed:
            said = "".join(f" ({line})" for line in failed.stderr[-1:])
            problem = f"the base, {self.name}, does not start: {failed.reason}{said}"
            raise click.ClickException(f"{problem}. {_REMEDY}") from None
        if lacking := sorted(_declared(today) - _declared(init)):
            tell(
                f"warning: the base's adapter lacks {listed(lacking, 6)}: an old bug that only "
                "shows with that counts as new"
            )
        if WIDE_LIMITS in lacking:
            options += ((WIDE_LIMITS, None),)
        is_fixed = MEMBERSHIP.isdisjoint(init.features) and not MEMBERSHIP.isdisjoint(
            today.features
        )
        comparison = comparison_with(self.command, self.known, BaseDifferences(options, is_fixed))
        click.get_current_context().call_on_close(comparison.close)
        return replace(setup, base=comparison)

    def _own_options(self, adapter: Adapter) -> tuple[tuple[str, str | None], ...]:
        """Return the options in which the base differs. Each revision has those of its own project
        file, since a change of them is part of the change. Flags go to both."""
        if not isinstance(self.choice, Project):
            return ()
        in_file = project_use().options
        flagged = dict(adapter.options).keys() - in_file.keys()
        own = {**dict.fromkeys(in_file), **self.choice.options}
        return tuple(option for option in own.items() if option[0] not in flagged)


def _handshake(adapter: Adapter) -> InitOk:
    with closing(adapter.start()) as cluster:
        return cluster.init


def _declared(init: InitOk) -> set[str]:
    """Return the names of all that lets a check reach or see more."""
    own = (*(event.name for event in init.events), *(promise.name for promise in init.promises))
    settings = (setting.option for setting in init.settings)
    return {*init.provided, *init.features, *own, *settings} - {REPEAT, HAS_EQUAL_TIMEOUTS}


@dataclass(frozen=True, kw_only=True)
class AgainstOptions:
    """The base with which a library or project is compared."""

    against: str | None = option_field(
        "--against",
        metavar="REVISION|VERSION|DIR",
        help="With a project file or --library: also build this revision of the checkout, release "
        "or directory, and fail only for what that base does not do.",
    )

    def built(
        self, checked: LibraryChoice | Project | None, settings: Adapter | None = None
    ) -> BuiltBase | None:
        """Return the base of what is ``checked``, if one is given. Adapters are tried with these
        ``settings``, which only a library with threads lacks.

        Raises:
            click.ClickException: if it cannot be found or built.
        """
        if self.against is None or (not self.against and project_use().has_base):
            return None
        if checked is None:
            raise click.UsageError(
                "--against needs --library, or a raft-ref.toml that says how to build the base: "
                "set build and adapter under [conform], and leave out -- COMMAND"
            )
        refuse(given("update_baseline"), "would miss the old findings: leave out --against")
        try:
            if isinstance(checked, Project):
                assert settings is not None
                return _project_base(self.against, checked, settings)
            return _library_base(self.against, checked, settings)
        except TargetError as error:
            use = project_use()
            place = f"{use.file}: " if "against" in use.defaults else ""
            raise click.ClickException(f"{place}{error}") from None


def _project_base(text: str, project: Project, settings: Adapter) -> BuiltBase:
    base = choose_project_base(text, project)
    project_command(project)  # first, since a missing tool is not the base's fault
    try:
        with building(f"the base, {base.name}"):
            copy = built_base(base, partial(answers_init, settings), tell)
    except click.ClickException as error:
        raise type(error)(f"cannot build the base: {error.message}. {_REMEDY}") from None
    if base.is_unchanged:
        tell(_UNCHANGED.format(base.name))
    known = tuple(signature for bug in known_bugs_of(project) for signature in bug.signatures)
    return BuiltBase(base.name, base.project, copy.command, known, base.tree, base.is_unchanged)


def answers_init(settings: Adapter, command: tuple[str, ...]) -> bool:
    """Return whether ``command`` starts an adapter, even one that refuses these ``settings``."""
    try:
        _handshake(replace(settings, command=command))
    except AdapterFailed as failed:
        return isinstance(failed, OptionsRefused)
    return True


def _library_base(text: str, checked: LibraryChoice, settings: Adapter | None) -> BuiltBase:
    context = click.get_current_context()
    scratch = Path(context.with_resource(TemporaryDirectory(prefix="raft-ref-base-"))).resolve()
    with usable(scratch):
        base = choose_base(text, checked, scratch)
        choices = with_adapters(base, checked, scratch / ".adapter")
    name, bugs = base.name, known_bugs_of(checked.library)
    own = library_command(checked)  # first, since a missing tool is not the base's fault
    try:
        choice, command = _first_that_works(choices, f"the base, {name}", settings)
    except click.ClickException as error:
        reason = error.message.replace(str(scratch), name).replace("--source", "--against")
        raise type(error)(f"cannot build the base: {reason}. {_REMEDY}") from None
    if command == own:
        tell(_UNCHANGED.format(name))
    if choice.version in checked.library.versions:
        bugs = [bug for bug in bugs if choice.version in bug.versions]
    known = tuple(signature for bug in bugs for signature in bug.signatures)
    return BuiltBase(name, choice, command, known, is_unchanged=command == own)


def _first_that_works(
    choices: list[LibraryChoice], name: str, settings: Adapter | None
) -> tuple[LibraryChoice, tuple[str, ...]]:
    """Return the first of the ``choices`` whose adapter fits the library, with its command."""
    *preferred, last = choices
    for choice in preferred:
        with suppress(click.ClickException):
            command = library_command(choice, name=name)
            # An adapter that reads private fields by reflection fails only when it runs.
            if settings is None or self_test(replace(settings, command=command)).failure is None:
                return choice, command
        tell(f"the adapter in {choice.folder} does not fit {name}, which gets the shipped one")
    return last, library_command(last, name=name)
