"""Derives what ``raft-ref conform`` checks from an adapter's declarations and from its self-test.

An *adapter* is the program through which the checker steps a user's Raft. Its first reply declares
the Raft's features, and the events and state fields that it provides. A brief *self-test* shows
which fields it hides. From these, `DeclaredSubject` chooses the searches of the check, and the
events and features that must have an effect before the check may pass. Its subclass
`model_check.plan.adapter.subject.AdapterSubject` runs the searches.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from model_check.adequacy import STALE_READ, Adequacy, adequacy
from model_check.building.target import target_of
from model_check.plan.plan import with_scenes
from model_check.plan.runs import CLIENTS, DISKS
from model_check.plan.search import Depth, PlannedSearch
from model_check.plan.shares import shortened, trimmed
from model_check.plan.subject import Subject
from model_check.raft.bounds import ASYNC_DISK
from model_check.raft.disk_faults import faults_caused_by
from model_check.raft.vacuity import search_adequacy
from model_check.scenes import Scene
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.declarations import SPLIT_WRITES
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.self_test.checks import NO_MESSAGE, SelfTest
from model_check.stepped.self_test.effects import remedy_for
from model_check.stepped.self_test.fixed_size import describe_undeclared_size, undeclared_size
from model_check.stepped.self_test.visibility import visibility
from model_check.stepped.servers.adapter import provided_events
from model_check.stepped.setup import AdapterSetup, unjudged
from model_check.stepped.simulation.search import can_simulate
from model_check.stepped.unreported import unreported
from model_check.support.caller import for_caller
from raft_ref import ContactLost, ReadRequest
from raft_ref.support.text import printable
from spec.milestones import RaftMilestone, reachable_milestones
from spec.observation.key_value import KEY_VALUE

_SEEN_THROUGH = {"apply": "applied", "noop_committed": "applied", "redirect": "redirect"}
"""For each milestone that is an optional output, the field of a reply that reports it."""
_MORE_PLAYS = (
    "check that each server can campaign while another leads, and that a leader takes writes and "
    f"reports its answers while it is cut off, or give {for_caller('greater-depth')}"
)


@dataclass
class DeclaredSubject(Subject[ReplayedViolation]):
    """The plan, the features and the required coverage of an `AdapterSubject`."""

    given: AdapterSetup
    init: InitOk
    """The adapter's first reply, which declares its features and what it provides."""
    tested: SelfTest
    """The result of the adapter's self-test, with the state fields that the adapter hides."""
    kind = "adapter"

    def __post_init__(self) -> None:
        self.profile = self.given.profile
        self.network = self.given.space.network
        self.baseline = self.given.baseline
        self.base = self.given.base
        self._has_disk = "disk" not in self.tested.hidden
        self.features = self.given.features.union([ASYNC_DISK] if self._has_disk else [])
        self.simulates = can_simulate(self.init, self.given.space)
        self.minor_promises = frozenset(
            promise.label for promise in self.init.promises if promise.harm == "minor"
        )
        self.fixed_servers = self.init.fixed_servers
        self.is_unit_test = self.given.adapter.runs_test_class
        # The servers have sent no message in the self-test, so no search could elect a leader.
        if NO_MESSAGE in self.tested.shortfalls:
            self.why_unsearchable = printable("; ".join(self.init.unconfirmed)) or (
                f"nothing was searched, since in the self-test {NO_MESSAGE}, and its reply must "
                "list the vote requests in messages"
            )

    def plan(self, depth: Depth) -> tuple[PlannedSearch, ...]:
        """Return the searches of its check at ``depth``; shorter, if a share is declared."""
        searches = super().plan(depth)
        target = target_of(self.given.adapter)
        if self._has_disk_faults and searches:
            searches = with_scenes(searches, DISKS, depth, self.fixed_servers)
        if KEY_VALUE in self.init.features and searches:
            searches = with_scenes(searches, CLIENTS, depth, self.fixed_servers)
        # A shipped library has a plan of its own.
        if target.quick_share and not target.has_own_adapter and self.simulates:
            return trimmed(searches, depth, target.quick_share)
        return shortened(searches, self.share_at(depth))

    @property
    def _has_disk_faults(self) -> bool:
        """Whether the adapter declares a disk fault, or split writes, perhaps as a setting."""
        init = self.init
        names = {*init.reports, *(setting.option for setting in init.settings)}
        faults = faults_caused_by([event.name for event in init.events])
        return "restart" in init.provided and (SPLIT_WRITES in names or bool(faults))

    def share_at(self, depth: Depth) -> float:
        """Return the share of the usual random steps that the user's project file, or else the
        adapter, asks for at ``depth``."""
        target = target_of(self.given.adapter)
        if depth != "quick" or not target.has_own_adapter:
            return 1
        return target.quick_share or self.init.quick_share

    def refuse_undeclared_size(self) -> None:
        """Search nothing if the Raft ignores the size of its cluster: findings would be false."""
        if size := undeclared_size(self.given.adapter, self.init):
            self.why_unsearchable = f"{describe_undeclared_size(size)}, or give --servers {size}"

    @property
    def setup(self) -> AdapterSetup:
        """The given setup, with the profile that is now in force."""
        return replace(self.given, profile=self.profile)

    @property
    def milestones(self) -> Sequence[RaftMilestone]:
        """The notable events, such as a commit, that runs with the declared features can show."""
        milestones = reachable_milestones(self.features, has_disk=self._has_disk)
        # A key-value store reports its contents in place of the entries that it applies.
        hidden = self.tested.hidden.union(["applied"] if KEY_VALUE in self.init.features else [])
        return [each for each in milestones if _SEEN_THROUGH.get(each.name) not in hidden]

    @property
    def events(self) -> frozenset[type]:
        """The event types that must have an effect: all that the adapter provides, except
        ``contact_lost``, which the protocol allows to do nothing."""
        return provided_events(self.init) - {ContactLost}

    @property
    def features_to_exercise(self) -> frozenset[str]:
        """The features that must have an effect: all declared features, except a no-op that cannot
        be seen since the adapter does not report applied entries."""
        return self.features - {"noop"} if "applied" in self.tested.hidden else self.features

    def adequacy(self, reached: Collection[str], remedy: str) -> Adequacy:
        """Return what the searches leave untested, which includes what the adapter hides."""
        space = self.given.space
        return search_adequacy(
            space,
            reached,
            remedy,
            allowed=self.given.allow_untested,
            bounded=self._ruled_out,
            unjudged=unjudged(space, self.tested.hidden),
        )

    def report_adequacy(self, reached: Collection[str]) -> Adequacy:
        """Return whether the adapter has left out the answers to clients, or the applying."""
        return unreported(self.given, reached)

    def scene_adequacy(self, missed: Sequence[Scene]) -> Adequacy:
        """Return the checked properties that rest on one of the ``missed`` scenes."""
        checked = {each.name for each in self.given.space.run_properties}
        if ReadRequest in self.events and "LinearizableReads" in checked:
            checked.add(STALE_READ)
        needs = {it.main_property: [it.goal] for it in missed[::-1] if it.main_property in checked}
        return adequacy(needs, (), _MORE_PLAYS, allowed=self.given.allow_untested)

    def remedy_for(self, name: str) -> str | None:
        """Return the remedy that the adapter's self-test names too."""
        return remedy_for(name)

    def invisible(self) -> frozenset[str]:
        """Return the mutants that the check could miss here, including those that need a field or
        an event that the adapter does not provide."""
        return super().invisible().union(self._unobservable)

    @cached_property
    def _unobservable(self) -> tuple[str, ...]:
        return visibility(self.init.provided, self.features).invisible
