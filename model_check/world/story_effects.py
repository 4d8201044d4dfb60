"""Says which kinds of statement may have caused a finding in a Raft with goroutines.

The violated rule has its `Effect`s. But the run's story often says more: a wrong majority after a
change of the members points to the code that sets them, and not to the code that grants a vote.
``needs`` are the conditions, such as a restart, that the finding seems to depend on.
"""

from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass

from model_check.findings.stall import PROGRESS
from model_check.locating import topics
from model_check.locating.topics import Effect, topic_of
from model_check.world.judges.effects import LOST_WRITE, REPEATED_WRITE
from model_check.world.judges.story import StoryEvent
from model_check.world.sources import STALE_READ, RunFinding

SHORTENED = "shortened"
"""Among the needs, it says that the run is so short that it probably needs its snapshots, too."""
_OF_STATE_MACHINE = "StateMachine", "ClientAnswers", "LinearizableReads"
_OF_MAJORITIES = "ElectionSafety", "LeaderCompleteness", "StateMachineSafety", "LogMatching"


@dataclass(frozen=True, kw_only=True)
class Story:
    """A finding at ``server``, and what has led to it."""

    finding: RunFinding
    server: int | None
    earlier: float
    """The time of the finding's last event but one."""
    needs: Set[str]
    events: Sequence[StoryEvent]
    checks: Set[str]
    """The checks that have applied to the run."""

    def effects(self) -> Iterator[Effect]:
        """Yield the effects that may have caused the finding, the likeliest first."""
        if self.finding.rule == PROGRESS:
            yield from self._of_stall()
            return
        yield from self.of_snapshots_and_members()
        yield from self._of_missing_entries()
        yield from self._of_elections()
        key = self.finding.signature.key
        # If the servers have applied the same entries, their machines do not differ by their logs.
        if not (key == "machines-differ" and "applied entries" in self.checks):
            yield from topic_of(self.finding.rule, key).effects

    def of_snapshots_and_members(self) -> Iterator[Effect]:
        """Yield the effects of those events, unless the run may have met them by chance."""
        if SHORTENED not in self.needs:
            return
        restoring = {it.server for it in self.events if it.what == "restore"}
        has_restored = self.server in restoring or (self.server is None and bool(restoring))
        if self.finding.rule in _OF_MAJORITIES and "membership change" in self.needs:
            yield from topics.OF_RESTORED_MEMBERS if has_restored else ()
            yield topics.SETS_MEMBERS
        if not self.finding.rule.startswith(_OF_STATE_MACHINE):
            return
        own = (it for it in self.events if self.server in (None, it.server))
        if restoring and self.finding.signature.key in ("machines-differ", REPEATED_WRITE):
            yield topics.RESTORES
        if has_restored:
            yield from (topics.INSTALLS, *topics.TAKES)
        # Of two servers that differ, either may be the wrong one.
        elif self.finding.rule.startswith("StateMachine") and self._other_server in restoring:
            yield from (topics.RESTORES, topics.INSTALLS._replace(window="earlier"), *topics.TAKES)
        elif any((it.what, it.key) == ("call", "snapshot") for it in own):
            yield from topics.TAKES

    @property
    def _other_server(self) -> int | None:
        return next((it.server for it in self.finding.moments[-2:-1]), None)

    def _of_stall(self) -> Iterator[Effect]:
        finding = self.finding
        key = finding.signature.key
        if key == "behind":
            # A server that lags since its restart may have forgotten acknowledged entries.
            has_restarted = any(
                (it.what, it.server) == ("restart", self.server) for it in self.events
            )
            if has_restarted and "lost write" in self.needs:
                yield topics.SYNCS
            if "in vain" not in finding.summary:  # the leader has stopped sending
                yield topics.GIVES_UP
        elif key.endswith("no-commit") and any(it.what == "candidate" for it in finding.moments):
            yield topics.REFUSES

    def _of_missing_entries(self) -> Iterator[Effect]:
        finding = self.finding
        if "lost write" in self.needs and finding.rule in ("RESTART-LOG", "LeaderCompleteness"):
            yield topics.ACKNOWLEDGES
            # Messages show what a follower has lost, but not that a leader has counted itself.
            if finding.rule == "LeaderCompleteness":
                yield topics.COUNTED
        is_applying = any("appl" in name.lower() for name in finding.stack)
        if is_applying and "out of range" in finding.signature.key:
            yield topics.COMMITS

    def _of_elections(self) -> Iterator[Effect]:
        key = self.finding.signature.key
        elections = [it for it in self.events if it.kind == "election"]
        leaders = [it.leader for it in elections]
        has_new_leader = any(it.time > self.earlier for it in elections)
        if self.finding.rule == STALE_READ:
            if self.server in leaders and self.server != leaders[-1]:
                yield from topics.OF_DEPOSED_LEADER
            elif has_new_leader:
                yield topics.CHOOSES_READ_INDEX
        # After a change of leaders, these findings mostly show that two logs differ, unless the
        # states would have shown that first.
        elif "LeaderCompleteness" not in self.checks:
            if key == "skipped" and len(elections) > 1:
                yield from topic_of("StateMachineSafety").effects
            elif key == LOST_WRITE and has_new_leader:
                yield from topic_of("LeaderCompleteness").effects
