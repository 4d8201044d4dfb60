"""Provides the adapter processes for a comparison with the *base*: the build before a change.

A violation is *old* if the base shows it too. The `BaseComparison` of
`model_check.simulator.against` decides that by trying runs on both builds. `comparison_with` gives
it an `AdapterBuild` for each, which starts servers like those of a given run, and keeps its process
while it can.

Searches compare their runs as they go. `compare_finding` does so for a finished finding: it repeats
the run, and asks the comparison about each broken rule, and then about the final violation.

The *baseline* lists the findings that the user has accepted. A *signature* identifies a violation
across runs and builds. A *breach* is one step that breaks a rule.
"""

from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from typing import Any, NamedTuple, cast

from model_check.findings.monitor import protects
from model_check.findings.signature import Baseline
from model_check.findings.stall import Stall
from model_check.raft.bounds import Bounds
from model_check.simulator.against.comparison import BaseComparison
from model_check.simulator.run import Run
from model_check.simulator.servers import Servers
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.confirming.signatures import signatures_at_end, signatures_in
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.declarations import INITIAL_SNAPSHOT
from model_check.stepped.protocol.settings import BASE
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from spec.monitor.checker import RuleChecker
from spec.monitor.run import RuleViolation
from spec.properties import PROPERTY_NAMES


class BaseDifferences(NamedTuple):
    """The ways in which a base must be started differently from the checked build."""

    options: tuple[tuple[str, str | None], ...] = ()
    """Its own values of options; None for an option that it does not get."""
    has_fixed_members: bool = False
    """Whether only the checked build can begin with servers that are no voters."""

    def applied_to(self, adapter: Adapter) -> Adapter:
        """Return ``adapter`` with the base's options and voters."""
        merged = dict((*adapter.options, *self.options)).items()
        return replace(
            adapter,
            options=tuple((name, value) for name, value in merged if value is not None),
            voters=None if self.has_fixed_members else adapter.voters,
        )


_ALIKE = BaseDifferences()


class AdapterBuild:
    """A build in a process of its own: the base that ``command`` starts, or by default the checked
    build."""

    def __init__(
        self, command: tuple[str, ...] | None = None, differences: BaseDifferences = _ALIKE
    ) -> None:
        self._command = command
        self._differences = differences
        self._root: AdapterServers | None = None
        """The servers with which the process has started."""

    def __reduce__(self) -> tuple[object, ...]:
        return AdapterBuild, (self._command, self._differences)

    def like(self, servers: Servers[Any]) -> AdapterServers | None:
        """Return servers of this build with the number, settings and initial term and index of
        ``servers``; None if the build refuses these. Whatever the build's adapter does not support
        is left out: unknown settings, an initial term, and non-voters."""
        given = cast(AdapterServers, servers).given
        adapter = replace(
            self._differences.applied_to(given.adapter),
            command=self._command or given.adapter.command,
            settings=(),
        )
        space = replace(given.space, age=None, ignored=frozenset())
        if self._differences.has_fixed_members:
            space = replace(space, bounds=Bounds(servers=adapter.servers))
        setup = replace(given, adapter=adapter, space=space)
        if self._command:  # this is the base, in which every violation must show
            setup = replace(setup, baseline=(), base=None)
        if self._root is None or _fixed_parts(self._root.given) != _fixed_parts(setup):
            self.close()
            self._root = AdapterServers(setup)
        declared = {setting.option for setting in self._root.reader.init.settings}
        declared |= {BASE} if declared else set()
        chosen = tuple(option for option in given.adapter.settings if option[0] in declared)
        has_no_ages = self._command and INITIAL_SNAPSHOT not in self._root.reader.init.provided
        return self._root.started(None if has_no_ages else servers.setup.age, chosen)

    def is_open(self, servers: Servers[Any]) -> bool:
        """Return whether servers that `like` has returned can still be used."""
        return (
            self._root is not None and cast(AdapterServers, servers).process is self._root.process
        )

    def close(self) -> None:
        """End the build's process. The next call of `like` starts another."""
        if self._root is not None:
            self._root.close()
            self._root = None


def _fixed_parts(setup: AdapterSetup) -> tuple[object, ...]:
    """Return the parts of a setup that all servers of one process share."""
    return setup.adapter, setup.profile, setup.space.properties, setup.baseline


def comparison_with(
    command: tuple[str, ...], known: Baseline = (), differences: BaseDifferences = _ALIKE
) -> BaseComparison:
    """Return a comparison with the base that ``command`` starts. It must be closed."""
    return BaseComparison(AdapterBuild(command, differences), AdapterBuild(), known)


class ComparedFinding(NamedTuple):
    """Whether the base shows a finding, and which of the breaches of rules in its run it shows."""

    is_old: bool
    old_breaches: Sequence[RuleViolation]


def compare_finding(
    setup: AdapterSetup, finding: ReplayedViolation, checker: RuleChecker, *, is_thorough: bool
) -> ComparedFinding:
    """Return which violations in the run of ``finding`` the base of ``setup`` shows too. With
    ``is_thorough``, variations of the run are tried as well."""
    assert setup.base is not None
    judge = setup.base.of_new_run()
    name = finding.violation.property
    old = list[RuleViolation]()
    judge.is_thorough = is_thorough
    signatures = signatures_in(finding.run, checker)
    with closing(AdapterServers(setup)) as servers:
        actions: list[Any] = [moment.action for moment in finding.run.moments]
        run = Run.of(servers, actions)
    for breach, signature in signatures.breaches:
        judge.follow(run, breach.action)
        if judge.shows(signature):
            old.append(breach)
    judge.follow(run)
    monitor = run.checker.baseline_monitor
    violation = finding.violation
    # The finding is a broken rule; or a crash, a stall or a broken promise; or a violated property.
    if own := [breach for breach, _ in signatures.breaches if breach.rule.id == name]:
        is_old = all(breach in old for breach in own)
    elif name not in PROPERTY_NAMES:
        (ending,) = signatures_at_end(monitor, violation)
        is_old = judge.shows(ending, violation if isinstance(violation, Stall) else None)
    else:
        causes = [found for breach, found in signatures.breaches if protects(breach.rule, name)]
        is_old = judge.shows_consequence(monitor.of_last_step(name), causes)
    return ComparedFinding(is_old, old)
