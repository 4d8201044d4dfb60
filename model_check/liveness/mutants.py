"""Bugs that keep safety and cost liveness, and the assumptions under which each shows.

A mutant is killed by a fair cycle only if the unchanged core is live under the same assumptions.
Bugs without such a cycle are in `model_check.liveness.step_bugs`.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Literal

from model_check.kernel.actions import Occur
from model_check.kernel.explore import UNLIMITED, Budget
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.known import (
    CHAIN,
    HALF_DEAF,
    LAST_BUT_ONE,
    REMOVAL,
    SILENT_LEARNER,
    TWO_LEAVES,
)
from model_check.liveness.marks import FailureKind
from model_check.liveness.search import LivenessFailure
from model_check.liveness.table import LivenessCell, LivenessColumn, core_column, features_in
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.mutant import Mutant
from model_check.raft.own_core import mutant_named
from raft_ref import ClientRequest
from spec.monitor.checker import RuleChecker
from spec.monitor.run import rule_violations

type LivenessBugVerdict = Literal["killed", "survived", "inconclusive"]


@dataclass(frozen=True, slots=True)
class LivenessBug:
    """A mutant, and how to kill it."""

    id: str
    features: str
    assumptions: Assumptions
    expected: FailureKind

    @property
    def mutant(self) -> Mutant:
        """The change of the core."""
        return mutant_named(self.id)

    def column(self) -> LivenessColumn:
        """Servers that run the mutant."""
        return core_column(self.assumptions.servers, self.features, self.id)

    def check(self, budget: Budget = UNLIMITED) -> LivenessCell:
        """Search for fair cycles of the mutant."""
        return self.column().check(self.assumptions, budget)


_HEALTHY = Assumptions(max_log=0)
_CRASH = Assumptions(dead="3")
_FLAKY = Assumptions(flaky="1-3", max_log=0)
_REPLACEMENT = Assumptions(servers=2, members="1,1+2,2")
_ONE_LOSS = replace(LAST_BUT_ONE, max_log=0, max_losses=1)
_CONTACT = "check-quorum,sticky"

_BUGS = (
    # The id of the mutant, its features, the environment, and the kind of failure that it must
    # show.
    LivenessBug("candidate-does-not-step-down", _CONTACT, Assumptions(max_losses=1), "livelock"),
    LivenessBug("next-index-not-advanced", "none", Assumptions(), "stalled leader"),
    LivenessBug("commit-scan-stops-at-old-term", "none", _CRASH, "stalled leader"),
    LivenessBug("sends-to-first-peer-only", "none", _HEALTHY, "livelock"),
    LivenessBug("prevote-reply-carries-local-term", "all", _CRASH, "starvation"),
    LivenessBug(
        "lower-term-prevote-dropped-silently",
        "all",
        Assumptions(dead="3", dead_before="1-2", max_losses=3),
        "starvation",
    ),
    LivenessBug(
        "prevote-writes-voted-for", "all", Assumptions(servers=4, dead="1>2,1>3"), "starvation"
    ),
    LivenessBug("prevote-enters-term", "all", CHAIN, "livelock"),
    LivenessBug("leader-grants-prevote", "all", _FLAKY, "livelock"),
    LivenessBug("prevote-by-logs-alone", "all", _FLAKY, "livelock"),
    LivenessBug("candidate-prevote-deadlock", "all", replace(_CRASH, max_losses=1), "starvation"),
    LivenessBug("partial-connectivity-term-race", "pre-vote", TWO_LEAVES, "livelock"),
    LivenessBug(
        "stale-leader-not-answered",
        "pre-vote",
        Assumptions(dead="2", dead_before="1-2", max_log=0, max_losses=1),
        "stalled leader",
    ),
    LivenessBug("lease-check-without-known-leader", _CONTACT, _HEALTHY, "starvation"),
    LivenessBug("votes-while-in-contact", _CONTACT, CHAIN, "livelock"),
    LivenessBug("quorumless-leader-keeps-lease", "all", HALF_DEAF, "deaf leader"),
    LivenessBug(
        "transfer-uses-prevote", "all,transfer", replace(_HEALTHY, transfer_to=2), "failed transfer"
    ),
    LivenessBug(
        "transfer-blocks-forever",
        "all,transfer",
        replace(_CRASH, max_transfers=1),
        "stalled leader",
    ),
    LivenessBug(
        "learner-refuses-vote",
        "all,single",
        Assumptions(servers=4, dead="1", members=SILENT_LEARNER.members, max_losses=1),
        "starvation",
    ),
    LivenessBug(
        "non-voter-campaigns",
        "single",
        Assumptions(dead="1>3,2>3", members="1+2,1+2+L3"),
        "livelock",
    ),
    LivenessBug("learner-promoted-too-early", "all,single", SILENT_LEARNER, "starvation"),
    LivenessBug("removed-node-disrupts", "sticky,single", REMOVAL, "livelock"),
    LivenessBug("premature-retirement", "all,single,on-apply", _ONE_LOSS, "starvation"),
    LivenessBug("removed-leader-stays", "all,single", _REPLACEMENT, "stalled leader"),
    LivenessBug(
        "joint-config-never-left", "all,joint", replace(_ONE_LOSS, max_losses=2), "stuck change"
    ),
    LivenessBug("duplicate-add-blocks-changes", "all,single", _REPLACEMENT, "stuck change"),
    LivenessBug("follower-ignores-appended-members", "all,single", _REPLACEMENT, "starvation"),
    LivenessBug(
        "follower-ignores-applied-members", "all,single,on-apply", _REPLACEMENT, "starvation"
    ),
)

LIVENESS_BUGS: Mapping[str, LivenessBug] = {each.id: each for each in _BUGS}

NEEDED_FOR_LIVENESS: Mapping[str, LivenessBug] = {
    "PREVOTE-NO-EFFECT": LIVENESS_BUGS["prevote-enters-term"],
    "PREVOTE-TRUTHFUL": LIVENESS_BUGS["prevote-reply-carries-local-term"],
    "PREVOTE-QUORUM": LIVENESS_BUGS["partial-connectivity-term-race"],
    "PREVOTE-CONTACT": LIVENESS_BUGS["prevote-by-logs-alone"],
    "PREVOTE-UP-TO-DATE": LIVENESS_BUGS["candidate-prevote-deadlock"],
    "CONTACT-VOTE": LIVENESS_BUGS["votes-while-in-contact"],
    "QUORUM-CHECK": LIVENESS_BUGS["quorumless-leader-keeps-lease"],
    "REJOIN": LIVENESS_BUGS["stale-leader-not-answered"],
    "TRANSFER-TARGET": LIVENESS_BUGS["transfer-blocks-forever"],
    "TRANSFER-STANDS": LIVENESS_BUGS["transfer-uses-prevote"],
    "MEMBERS-LATEST": LIVENESS_BUGS["follower-ignores-appended-members"],
    "MEMBERS-APPLIED": LIVENESS_BUGS["follower-ignores-applied-members"],
    "CAMPAIGN-MEMBER": LIVENESS_BUGS["non-voter-campaigns"],
    "VOTE-STRANGER": LIVENESS_BUGS["learner-refuses-vote"],
    "REMOVED-LEADER": LIVENESS_BUGS["removed-leader-stays"],
}
"""By rule: a mutant with a lasso that breaks this rule, and no other."""


@dataclass(frozen=True)
class LivenessBugRun:
    """The result of checking a mutant."""

    bug: LivenessBug
    cell: LivenessCell
    of_core: LivenessCell
    """The unchanged core under the same assumptions."""

    @property
    def failure(self) -> LivenessFailure | None:
        """The first failure of the mutant."""
        return next(iter(self.cell.result.failures), None)

    @cached_property
    def broken(self) -> tuple[str, ...]:
        """The rules that its lasso breaks in any lap, or when a client
        asks a server after the last one."""
        if self.failure is None:
            return ()
        run = self.failure.lasso.run
        checker = RuleChecker(features=features_in(self.bug.features))
        moment = self.bug.column().servers.moment
        last = enumerate(run.last, start=1)
        asked = (moment(state, Occur(server, ClientRequest("v1"))) for server, state in last)
        found = rule_violations(run.initial, core_steps((*run.moments, *asked)), checker)
        return tuple(dict.fromkeys(each.rule.id for each in found))

    @property
    def verdict(self) -> LivenessBugVerdict:
        """A failure says nothing about the mutant unless the core is live."""
        if self.failure is not None:
            return "killed" if self.of_core.result.verdict == "live" else "inconclusive"
        return "survived" if self.cell.result.verdict == "live" else "inconclusive"

    def shows_need_of(self, rule_id: str) -> bool:
        """Whether breaking this rule alone has cost liveness."""
        return self.verdict == "killed" and self.broken == (rule_id,)


def run_liveness_bug(bug: LivenessBug, budget: Budget = UNLIMITED) -> LivenessBugRun:
    """Check the mutant, and the unchanged core."""
    of_core = core_column(bug.assumptions.servers, bug.features).check(bug.assumptions, budget)
    return LivenessBugRun(bug, bug.check(budget), of_core)
