"""Prepares the *base* of ``conform --against``: the Raft under test as it was before a change.

The check runs both versions, to tell new bugs from old ones. Each runs behind an *adapter*, the
program through which the checker drives its servers. A *loader* is the code for one kind of target:
a shipped library, a user's project, or a command.

A loader first finds a `ChosenBase`, so that a wrong name fails before any build, and then builds it
into a `BuiltBase`. `BuiltBase.compared_in` starts both adapters once, warns of what the base's
adapter lacks, and adds the comparison with the base to the check's setup.
"""

from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import dataclass, replace
from typing import NamedTuple

from model_check.building.errors import TargetError
from model_check.building.session import BuildSession
from model_check.findings.signature import Baseline
from model_check.stepped.protocol.cluster import Adapter, OptionsRefused
from model_check.stepped.protocol.declarations import HAS_EQUAL_TIMEOUTS, REPEAT, WIDE_LIMITS
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.servers.against import BaseDifferences, comparison_with
from model_check.stepped.setup import AdapterSetup
from raft_ref.features import MEMBERSHIP
from raft_ref.support.text import listed

_REMEDY = "Give --against a base that works, or leave it out"


@dataclass(frozen=True, kw_only=True)
class BuiltBase:
    """A base that is ready to run, until its session ends."""

    name: str
    """Its name for the user."""
    command: tuple[str, ...]
    known: Baseline
    """The signatures of the known bugs that it may have."""
    sources: Callable[[str], Mapping[str, str] | None]
    """Returns the text of its files in a language, or None if it was built without sources."""
    revision: str = ""
    """For a project, its commit or its absolute directory, which name it later, too."""
    is_unchanged: bool = False
    """Whether it has the same sources as the target."""
    options: tuple[tuple[str, str | None], ...] = ()
    """The adapter's options in which it differs from the target. None leaves an option out."""

    def compared_in(self, setup: AdapterSetup, session: BuildSession) -> AdapterSetup:
        """Return ``setup`` with this base.

        Raises:
            TargetError: if the base's adapter does not start with its options.
        """
        current = _handshake(setup.adapter)  # first, since the options may be wrong for both
        options = self.options
        base_adapter = BaseDifferences(options, has_fixed_members=True).applied_to(setup.adapter)
        try:
            init = _handshake(replace(base_adapter, command=self.command))
        except AdapterFailed as failed:
            last_line = "".join(f" ({line})" for line in failed.stderr[-1:])
            problem = f"the base, {self.name}, does not start: {failed.reason}{last_line}"
            raise TargetError(f"{problem}. {_REMEDY}") from None
        if lacking := sorted(_declared(current) - _declared(init)):
            session.say(
                f"warning: the base's adapter lacks {listed(lacking, 6)}: an old bug that only "
                "shows with that counts as new"
            )
        # The base would refuse the option for large batches, and a start with some non-voters.
        if WIDE_LIMITS in lacking:
            options += ((WIDE_LIMITS, None),)
        base_lacks_membership = MEMBERSHIP.isdisjoint(init.features)
        is_fixed = base_lacks_membership and not MEMBERSHIP.isdisjoint(current.features)
        comparison = comparison_with(self.command, self.known, BaseDifferences(options, is_fixed))
        session.callback(comparison.close)
        return replace(setup, base=comparison)


class ChosenBase(NamedTuple):
    """A base that has been found, and the function that builds it."""

    name: str
    build: Callable[[], BuiltBase]

    def built(self, session: BuildSession) -> BuiltBase:
        """Build the base, and warn if it cannot differ from the target.

        Raises:
            TargetError: if it cannot be built.
        """
        try:
            base = self.build()
        except TargetError as error:
            raise type(error)(f"cannot build the base: {error}. {_REMEDY}") from None
        if base.is_unchanged:
            session.say(f"warning: {self.name} has the same sources, so nothing can be new")
        return base


def answers_init(settings: Adapter, command: tuple[str, ...]) -> bool:
    """Return whether ``command`` starts an adapter, even one that refuses these ``settings``."""
    try:
        _handshake(replace(settings, command=command))
    except AdapterFailed as failed:
        return isinstance(failed, OptionsRefused)
    return True


def _handshake(adapter: Adapter) -> InitOk:
    with closing(adapter.start()) as cluster:
        return cluster.init


def _declared(init: InitOk) -> set[str]:
    """Return the names of the fields, features, events, promises and settings that an adapter
    declares. Each lets a check reach or observe more."""
    own = (*(event.name for event in init.events), *(promise.name for promise in init.promises))
    settings = (setting.option for setting in init.settings)
    return {*init.provided, *init.features, *own, *settings} - {REPEAT, HAS_EQUAL_TIMEOUTS}
