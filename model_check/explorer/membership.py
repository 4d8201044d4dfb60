"""Membership changes (§6) in the explorer, in which a reader steps through a Raft run in a browser.

There are too many possible configurations for a button each, so `offered_changes` keeps the small
changes. `reason_of_members` gives the sentence that the page shows when a server refuses a change,
or holds back because of its configuration, with the rule that demands it.
"""

from collections.abc import Iterable, Sequence

from model_check.explorer.reasons import RefusalReason
from raft_ref import (
    ChangeRefused,
    ChangeRequest,
    Config,
    ElectionTimeout,
    Follower,
    Leader,
    Members,
    NodeState,
    Output,
)
from raft_ref.disk import ServerEvent
from raft_ref.extensions.membership import may_lead
from spec.rules import RULES_BY_ID

MOST_VOTERS_CHANGED = 2
"""The most voters that an offered change adds or removes. An address may name any change."""

_REFUSALS = {
    "change_pending": ("The previous change is not committed yet.", "MEMBERS-ONE"),
    "not_adjacent": ("They are more than one allowed step away.", "MEMBERS-ADJACENT"),
    "no_commit_in_term": ("It has committed no entry of its term yet.", "MEMBERS-OWN-TERM"),
    "learner_behind": ("The learner lacks committed entries.", ""),
}


def offered_changes(old: Members, events: Iterable[object]) -> list[ChangeRequest]:
    """The requests among ``events`` that change a few voters, or one learner."""

    def is_small(new: Members) -> bool:
        # If the learners stay, but for promoted ones, only the number of changed voters matters.
        if new.learners == old.learners - new.voters:
            return len(new.voters ^ old.voters) <= MOST_VOTERS_CHANGED
        is_demotion = new.learners == new.voters ^ old.voters
        return new.voters == old.voters or is_demotion

    requests = (each for each in events if isinstance(each, ChangeRequest))
    return [each for each in requests if each.members != old and is_small(each.members)]


def reason_of_members(
    config: Config,
    before: NodeState,
    event: ServerEvent,
    after: NodeState,
    outputs: Sequence[Output],
) -> RefusalReason | None:
    """Why a server refuses a change, starts no election or steps down, if its members say why."""
    for each in outputs:
        if isinstance(each, ChangeRefused) and each.reason in _REFUSALS:
            text, rule = _REFUSALS[each.reason]
            return RefusalReason(text, RULES_BY_ID.get(rule))
    if may_lead(config, after) or not isinstance(after.role, Follower):
        return None
    if isinstance(event, ElectionTimeout):
        return RefusalReason("It has no vote in its configuration.", RULES_BY_ID["CAMPAIGN-MEMBER"])
    if isinstance(before.role, Leader) and before.current_term == after.current_term:
        return RefusalReason("Its own removal is committed.", RULES_BY_ID["REMOVED-LEADER"])
    return None
