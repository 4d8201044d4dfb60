"""Lets the Hypothesis test of `model_check.adapter_machine` run on another Raft, through its
adapter.

`OfAdapter` starts the servers for each example, which is one generated run, and repeats a violation
on a new process. Its base class, in `implementations`, has the rest of the test.
"""

import warnings
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from model_check.adequacy import Adequacy
from model_check.kernel.node import ExternalFailure
from model_check.raft.bounds import Bounds
from model_check.raft.setup import Setup
from model_check.simulator.run import Run
from model_check.stateful.cluster import CheckedCluster
from model_check.stateful.failure import replay_advice
from model_check.stateful.implementations import ClusterSource, require_some
from model_check.stepped.describe import AnyReplay
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.protocol.reuse import start_or_reuse
from model_check.stepped.self_test.fixed_size import describe_undeclared_size, undeclared_size
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import AdapterSetup, unjudged
from model_check.stepped.unreported import unreported
from raft_ref.features import MEMBERSHIP
from raft_ref.support.text import printable
from spec.monitor.fallbacks import Fallbacks, with_conditional
from spec.monitor.profiles import profile_named
from spec.properties import FIGURE_3

__tracebackhide__ = True  # for pytest: a failure is about the servers, not about this code


@dataclass
class OfAdapter(ClusterSource):
    """The servers behind an adapter. Each cluster is a process."""

    adapter: Adapter
    optional: tuple[str, ...] = ()
    shrinks = False  # it would take minutes, and `failure_of` gets a shorter run in a second

    @cached_property
    def _init(self) -> InitOk:
        with closing(start_or_reuse(self.adapter)) as process:
            return process.init

    @property
    def _declared(self) -> frozenset[str]:
        return frozenset(self._init.features)

    def _cluster(self, shape: Bounds, features: Collection[str]) -> CheckedCluster:
        if size := self._init.fixed_servers:
            shape = replace(shape, servers=size, voters=min(shape.voters or size, size))
        return super()._cluster(shape, features)

    def _try_out(self) -> None:
        if (size := undeclared_size(self.adapter, self._init)) and self.sizes != (size,):
            raise AssertionError(f"inconclusive: {describe_undeclared_size(size)}")
        super()._try_out()

    def _fallbacks(self) -> Fallbacks:
        return with_conditional(super()._fallbacks())

    def _doubts(self) -> Iterator[str]:
        yield from map(printable, self._init.unconfirmed)
        yield from super()._doubts()

    def _lacks(self) -> Iterator[Adequacy]:
        yield from super()._lacks()
        setup = replace(self._for_adapter(self.setup), allow_untested=self.allow_untested)
        yield unreported(setup, self._tally.reached)

    def _unjudged(self) -> Mapping[str, Iterable[str]]:
        return unjudged(self._for_adapter(self.setup).space, self._hidden)

    def _advice(self, run: Run[Any], replay: Any) -> Iterable[str]:
        return replay_advice(self._for_adapter(run.servers.setup), replay)

    def _for_adapter(self, setup: Setup) -> AdapterSetup:
        bounds = setup.bounds
        if MEMBERSHIP.isdisjoint(self._declared) or bounds.voters == bounds.servers:
            bounds = replace(bounds, voters=None)
        return AdapterSetup(
            adapter=replace(self.adapter, servers=bounds.servers),
            space=replace(setup, bounds=bounds),
            profile=profile_named(setup.profile),
        ).declaring(self._declared)

    def _servers(self, setup: Setup, features: frozenset[str]) -> AdapterServers:
        return AdapterServers(self._for_adapter(setup))

    def _repeated(self, run: Run[Any]) -> AnyReplay:
        return confirmed(self._for_adapter(run.servers.setup), run).run

    def _check_observed(self, cluster: CheckedCluster) -> None:
        hidden = self._hidden = cluster.unobserved
        if "disk" not in hidden and self.sizes[0] == 1:
            raise ValueError("servers: with an asynchronous disk, give at least 2")
        space = self._for_adapter(self.setup).space
        lacking = {*unjudged(space, hidden)}
        require_some(space, self._declared, lacking)
        if names := ", ".join(name for name in FIGURE_3 if name in lacking):
            warnings.warn(f"the adapter shows too little to assert {names}", stacklevel=1)

    def _explain(self, failed: ExternalFailure) -> None:
        """Note what the adapter was asked, and what it wrote."""
        if isinstance(failed, AdapterFailed) and not hasattr(failed, "__notes__"):
            failed.add_note("The adapter is at fault; this says nothing about its Raft.")
            exchanged = ("request", failed.request), ("reply", failed.reply)
            for name, line in (*exchanged, *(("stderr", each) for each in failed.stderr)):
                if line:
                    failed.add_note(f"  {name}: {line}")
