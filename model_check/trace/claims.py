"""The guarantees that a *trace*, a real Raft's log of its steps, gives about its own logging.

The trace's first line makes these *claims*. They decide which rules the checker can apply, and
whether a step that seems illegal proves a bug.

By default, any line of a trace may be missing, and a step of Raft may show as several: a thread
may write to disk, send or apply later than the step that caused it. So a step that seems to break a
rule may be legal, and is only a *potential violation*. Two claims change that:

- ``complete``: of these events of a server, no line is missing.
- ``synchronous``: each line shows the state after a whole step of Raft. The messages of a step
  leave in it, after everything that they promise is durable.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from raft_ref.event_kinds import EVENT_KINDS
from raft_ref.features import events_of
from raft_ref.tracing import EVENTS
from spec.extensions.leases.rules import lease_kept, lease_transfer
from spec.extensions.membership import rules as membership
from spec.extensions.reads.rules import read_applied, read_leader, read_round
from spec.extensions.snapshots.rules import (
    snapshot_ahead,
    snapshot_applied,
    snapshot_keeps,
    snapshot_source,
)
from spec.rule_forms import Rule
from spec.rules import rules_of
from spec.rules.commit import commit_claimed, commit_confirmed
from spec.rules.election import elect_candidate
from spec.rules.log import (
    follower_current_term,
    follower_prev_match,
    follower_splice_conflict,
    follower_splice_source,
    log_source,
)
from spec.rules.term import term_adopt, term_step_down
from spec.rules.vote import vote_requested, vote_self, vote_truthful, vote_up_to_date

EVENT_NAMES = (
    *("start", "receive", "send", "apply", "restore", "configurations"),
    *(name for name in EVENT_KINDS if name not in ("restart", "change")),
    "shutdown",
)
"""The events of which a trace may claim that no line is missing. ``start`` means restarts, too,
and ``propose`` requests for changes. ``configurations`` says that each configuration entry shows in
the step in which a leader appends it, and, if it takes effect on apply, where it is applied."""

if TYPE_CHECKING:
    ClaimedEvent = str
else:
    ClaimedEvent = Literal[EVENT_NAMES]

STEP_NAMES = frozenset(EVENTS) - {"send", "apply"}
"""The events of Figure 2 that begin a step."""
_OF_APPLYING = ("apply", "start", "receive")

WHOLE_STEP_RULES: frozenset[Rule] = frozenset(
    {
        term_adopt,
        term_step_down,
        vote_self,
        vote_requested,
        vote_up_to_date,
        vote_truthful,
        elect_candidate,
        log_source,
        follower_current_term,
        follower_prev_match,
        follower_splice_source,
        follower_splice_conflict,
        commit_confirmed,
        commit_claimed,
        snapshot_applied,
        snapshot_source,
        snapshot_ahead,
        snapshot_keeps,
        read_leader,
        read_round,
        read_applied,
        lease_transfer,
        membership.members_candidate,
        membership.snapshot_members,
    }
)
"""The rules that relate a change of state to the event that caused it, or one field to another. If
the parts of a step show one by one, a correct server may seem to break them."""

_STRICTER_WITH_COMMITS = (
    membership.campaign_applied,
    membership.campaign_member,
    membership.removed_leader,
)
"""The rules that forbid more if the commit index is higher, so that it must not be estimated."""
EVERY_COMMIT_INDEX = "commit_index in every step"


@dataclass(frozen=True, slots=True)
class Claims:
    """The claims of a trace about one server."""

    complete: frozenset[str] = frozenset()
    """The events (`ClaimedEvent`) of which no line is missing."""
    is_synchronous: bool = False
    shows_commits: bool = False
    """Whether every step shows the commit index."""
    ignores_apply_order: bool = False
    """Whether the format need not show all applied entries, so that gaps mean nothing."""

    @property
    def has_all_sends(self) -> bool:
        """Whether every message that the server sends has a line."""
        return "send" in self.complete

    @property
    def has_all_applied(self) -> bool:
        """Whether every applied entry has a line, as does every event that may explain a gap
        between applied entries: a start, a restart, and the arrival of a snapshot."""
        return self.complete.issuperset(_OF_APPLYING)

    @property
    def has_all_restores(self) -> bool:
        """Whether `has_all_applied` holds, and every snapshot that the running server loads has a
        line."""
        return self.has_all_applied and "restore" in self.complete

    @property
    def has_all_writes(self) -> bool:
        """Whether every write that the server's disk completes has a line."""
        return "persist" in self.complete

    @property
    def has_all_steps(self) -> bool:
        """Whether every event that begins a step has a line."""
        return self.complete >= STEP_NAMES

    def lacking_for_members(self, features: frozenset[str]) -> list[str]:
        """The missing claims that are needed to know the server's configuration at each step."""
        needed = {'"configurations" in "complete"': "configurations" in self.complete}
        if "members_on_apply" in features:
            needed |= {'"synchronous"': self.is_synchronous, EVERY_COMMIT_INDEX: self.shows_commits}
        return [name for name, is_met in needed.items() if not is_met]

    def unjudged(self, features: frozenset[str]) -> dict[str, tuple[str, ...]]:
        """The rules that cannot be checked with ``features``, each with the claims that it lacks.

        The liveness rules relate an answer to its request, so they need whole steps. A timer
        without a line may have fired at any moment, an answer without a line may have been sent,
        and an entry without a line may have been applied.
        """
        lacking = {}
        events = events_of(features)
        for rule in rules_of(features):
            needed = [event for event in events if event in rule.observes]
            # If a later message may satisfy the rule, only a full record of sends can show a
            # breach.
            needed += ["send"] if "later_outputs" in rule.allowed_by else []
            needed += _OF_APPLYING if rule in (snapshot_applied, read_applied) else ()
            names = [event for event in needed if event not in self.complete]
            if (rule.serves_liveness or rule is lease_kept) and not self.is_synchronous:
                names.append("synchronous")
            if rule in _STRICTER_WITH_COMMITS and not self.shows_commits:
                names.append(EVERY_COMMIT_INDEX)
            if names:
                lacking[rule.id] = tuple(names)
        return lacking


NO_CLAIMS = Claims()
ALL_CLAIMS = Claims(
    frozenset(EVENT_NAMES) - {"persist", "restore"}, is_synchronous=True, shows_commits=True
)
"""The claims of a trace that shows everything, in steps as they are in Figure 2."""
