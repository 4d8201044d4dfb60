"""The rules of Raft. Each constrains a single step of a single server.

A rule forbids steps; it never requires one. A server that obeys all rules may batch, pipeline,
delay or stay silent, and may send heartbeats at any time. A cluster of such servers has the
properties of Figure 3 (`spec.properties`).

The rules of features, such as pre-vote, bind only servers that claim the feature. Those of
elections serve liveness, so that one of them may also require an answer.

A rule is a predicate over an `ObservedStep`, a step as an outside monitor observes it. It returns a
`Mismatch` if the step breaks the rule, and None if not. The predicate's docstring is the statement
of the rule: one sentence, shown to users. Each rule cites the paper ("Fig. 2" is the box on page
4), and names the function of `raft_ref` that implements it.

There is a module for each topic. The rules of features are in `spec.extensions`.

- `term`: it only rises, for a reason, and ends any leadership.
- `vote`: once a term, only for an up-to-date log, and truthfully.
- `election`: only a candidate with a majority becomes leader.
- `log`: how a log may change; a leader only appends, and a follower only follows a leader.
- `append`: what an AppendEntries and its acknowledgement may say about the sender's log.
- `commit`: when a leader or a follower may raise its commit index.
- `apply`: only committed entries are applied, in their order.
- `restart`: the term, the vote and the log survive it.
- `message`: all that is sent is well-formed.
- `client`: a redirect names only a leader that the server knows of.

``CONTRIBUTING.md`` says how to add a rule.
"""

import copyreg
from functools import cache
from types import ModuleType

from spec.extensions.disk import rules as disk
from spec.extensions.elections import contact, prevote, transfer
from spec.extensions.leases import rules as lease
from spec.extensions.membership import rules as membership
from spec.extensions.reads import rules as read
from spec.extensions.snapshots import rules as snapshot
from spec.extensions.timers import rules as timer
from spec.rule_forms import Rule
from spec.rules import append, apply, client, commit, election, log, message, restart, term, vote


def _defined_in(*groups: ModuleType) -> tuple[Rule, ...]:
    values = (value for group in groups for value in vars(group).values())
    return tuple(value for value in values if isinstance(value, Rule))


RULES = _defined_in(
    term, vote, election, log, append, commit, apply, restart, message, client, disk, snapshot
)
"""The rules of every server, in the order of these modules and of their definitions."""

FEATURE_RULES = _defined_in(read, lease, membership, prevote, contact, transfer)
"""The rules that bind only servers with certain features."""

TIMER_RULES = _defined_in(timer)
"""The rules that bind only servers whose adapter reports their election timer."""

ALL_RULES = RULES + FEATURE_RULES + TIMER_RULES

SAFETY_RULES = tuple(each for each in ALL_RULES if not each.serves_liveness)

RULES_BY_ID = {each.id: each for each in ALL_RULES}


@cache
def rules_of(features: frozenset[str]) -> tuple[Rule, ...]:
    """The rules that bind a server with these features (`raft_ref.features`), in their order."""
    return tuple(each for each in RULES + FEATURE_RULES if each.applies_with(features))


def _rule_with_id(rule_id: str) -> Rule:
    return RULES_BY_ID[rule_id]


# A rule is pickled by its id. Its predicate cannot be, since that name refers to the rule itself.
copyreg.pickle(Rule, lambda rule: (_rule_with_id, (rule.id,)))
