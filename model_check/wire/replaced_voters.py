"""Checks on recorded messages that a leader stops counting by a configuration that it has replaced
(§6).

`Membership` accepts the quorum of any configuration that fits an entry's place in the log. This
module adds the order of time. For example, entry 5 adds d to the voters a, b and c, and changes
take effect on apply. Leader a applies entry 6, and only then does b acknowledge entry 7. If a
commits entry 7 with b alone, it violates COMMIT-QUORUM.

A leader's switch to new voters is *due* once it has sent the change; if changes take effect on
apply, once it has committed the change. A correct leader may still switch a little later. The
switch is *proved* once the leader has applied a later entry, or has sent a snapshot with the
change. In between, a commit by the old voters is noted if the new ones catch up, and otherwise
makes the verdict inconclusive. If changes take effect on append, old voters can commit only up to
the change itself, which is safe, and so is never a violation.
"""

from collections import defaultdict
from typing import NamedTuple

from model_check.wire.calls import NO_TERM, TappedApply, TappedRequest
from model_check.wire.checks import Citation, WireFindings
from model_check.wire.format import ServerLabel
from model_check.wire.knowledge import ClusterKnowledge
from model_check.wire.membership import Membership
from model_check.wire.origins import WireOrigins
from model_check.wire.voters import ANY_INDEX


class _Switch(NamedTuple):
    """The first sign that a leader counts by the configuration with the index ``since``."""

    since: int
    sign: Citation
    committable: int
    """The highest index that the leader can have committed until then. It may show that commit
    later."""


class ReplacedVoterChecks:
    """Compares each commit with the latest configuration to which its leader has switched."""

    def __init__(
        self,
        origins: WireOrigins,
        members: Membership,
        knowledge: ClusterKnowledge,
        findings: WireFindings,
    ) -> None:
        self._origins = origins
        self._members = members
        self._knowledge = knowledge
        self._findings = findings
        self._switches: dict[ServerLabel, dict[tuple[int, bool], _Switch]] = defaultdict(dict)
        """The latest switches of each leader, by its term and by whether they are proved."""
        self._applied: dict[ServerLabel, TappedApply] = {}
        self._undecided: dict[tuple[ServerLabel, int, int], tuple[int, int]] = {}
        """The index and the line of the last commit after a switch that was only due, by leader,
        term and the index of the change."""

    def started(self, server: ServerLabel) -> None:
        """Record the start of a server, which may have to apply its log again."""
        self._switches.pop(server, None)
        self._applied.pop(server, None)

    def send(self, request: TappedRequest) -> None:
        """Record what a leader's request shows of its configuration."""
        server = request.sender
        term = request.term
        line = request.line
        origins = self._origins
        if not self._members.is_on_apply:
            self._switch(server, term, request.end, (line, "it sends the change"))
            return
        if request.kind == "snapshot":
            index = request.index + origins.snapshot.least
            sign = "its snapshot has the change"
            self._switch(server, term, index, (line, sign), is_proved=True)
        if request.commit is not None:
            index = request.commit + origins.commit.least
            self._switch(server, term, index, (line, "it has committed the change"))
        # The leader may have applied its last command before it was elected.
        if applied := self._applied.get(server):
            self.apply(applied, term)

    def apply(self, applied: TappedApply, term: int) -> None:
        """Record that a server applies a command. ``term`` is the last term that the server has
        led."""
        server = applied.server
        index = applied.index + self._origins.apply.least
        self._applied[server] = applied
        if self._members.is_on_apply and term != NO_TERM:
            sign = applied.line, f"it has applied index {index}"
            self._switch(server, term, index, sign)
            # A change may reach the state machine before it takes effect, so only changes below
            # this index are proved.
            self._switch(server, term, index - 1, sign, is_proved=True)

    def commit(self, server: ServerLabel, term: int, index: int, line: int) -> None:
        """Check a leader's commit of an entry of its term, which some configuration allows."""
        members = self._members
        switches = self._switches[server]
        matches = self._knowledge.highest_possible_matches(server, term)
        for is_proved in (True, False):
            switch = switches.get((term, is_proved))
            if switch is None or index <= switch.committable:
                continue
            if members.held_since(term, matches, switch.since) >= index:
                continue
            if is_proved:
                self._report(server, term, index, line, switch)
            else:
                self._undecided[server, term, switch.since] = index, line
            return

    def finish(self) -> None:
        """Decide the commits that followed a switch which was only due."""
        progress = self._knowledge.progress
        for (server, term, since), (index, line) in self._undecided.items():
            held = self._members.held_since(term, progress[server, term].matches, since)
            later = (leader.announced[0] for (_, led), leader in progress.items() if led > term)
            commits = f"line {line} commits index {index} by the voters before entry {since}"
            # The new voters hold the entry in the end, or a later leader has committed beyond it.
            if held >= index or any(announced > index for announced in later):
                self._findings.note(
                    f"{commits}. Its leader may have switched late, and the new voters catch up",
                    topic="replaced-voters",
                )
            else:
                self._findings.withhold(
                    "hidden-change",
                    f"{commits}, and no quorum of the new voters acknowledges it; the wire does "
                    "not show when its leader has switched to them",
                )

    def _switch(
        self, server: ServerLabel, term: int, index: int, sign: Citation, *, is_proved: bool = False
    ) -> None:
        """Record a sign that the leader of ``term`` uses the configuration at ``index``."""
        members = self._members
        switches = self._switches[server]
        since = members.last_change(term, index)
        old = switches.get((term, is_proved))
        if since > (old.since if old else NO_TERM):
            matches = self._knowledge.highest_possible_matches(server, term)
            committable = members.quorum_index(term, matches, members.share)
            if committable == ANY_INDEX and not is_proved:  # a sole voter needs no messages
                committable = index
            switches[term, is_proved] = _Switch(since, sign, committable)

    def _report(
        self, server: ServerLabel, term: int, index: int, line: int, switch: _Switch
    ) -> None:
        """Report a commit after a proved switch, unless the voters are uncertain."""
        progress = self._knowledge.progress[server, term]
        matches = self._knowledge.highest_possible_matches(server, term)
        if reason := self._members.inconclusive_reason_in(
            term, lambda members: members.held_since(term, matches, switch.since) >= index
        ):
            self._findings.withhold(
                self._members.inconclusive_topic, f"line {line} may commit too early, but {reason}"
            )
            return
        arrivals = [
            (arrives, f"the acknowledgement of server {follower} arrives after that")
            for follower, (_, arrives) in progress.lines.items()
            if progress.matches[follower] >= index and arrives > switch.sign[0]
        ]
        self._findings.add(
            "COMMIT-QUORUM",
            line,
            f"server {server}, leader of term {term}, commits index {index} by the voters before "
            f"entry {switch.since}, although it has applied that change",
            switch.sign,
            *arrivals[:2],
            (line, f"it has committed index {index}"),
            key="replaced-voters",
        )
