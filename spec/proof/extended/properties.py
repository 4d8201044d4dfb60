"""The safety properties that compare two states, such as Leader Append-Only, in the extended proof.

Each is a formula that every action, an atomic change of a server or its disk, must satisfy. With
asynchronous disks, a crash may take back what was not durable, so some are not asked of a crash.
The properties of single states are those of `spec.proof.properties`.
"""

from spec.proof.extended.actions.action import ExtendedAction
from spec.proof.extended.state import PRE
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies
from spec.proof.properties import ACTION_PROPERTIES, ActionProperty
from spec.proof.state import ClusterState
from spec.proof.vocabulary import LEADER

FROM_DURABLE_STATE = ("MonotonicTerm", "VoteOncePerTerm", "CommitStability")
"""Properties that compare a restart with the state that the crash has left, as monitors do
(`spec.observation.extensions.disk.from_durable_state`). They say nothing about the crash itself."""


def leader_append_only(post: ClusterState) -> Expr:
    """While a server leads a term, its log keeps all entries."""

    def is_kept(n: Expr, i: Expr) -> Expr:
        leads = And(
            Equal(PRE.role(n), LEADER),
            Equal(post.role(n), LEADER),
            Equal(post.current_term(n), PRE.current_term(n)),
        )
        return Implies(And(leads, PRE.log(n).covers(i)), post.log(n).has(i, PRE.log_entry(n, i)))

    return ForAll(("Node", "Int"), is_kept)


def action_properties(action: ExtendedAction) -> dict[str, ActionProperty]:
    """The properties that an action must have, by name in `spec.properties`."""
    exempt = FROM_DURABLE_STATE if action.name == "crash" else ()
    properties = {**ACTION_PROPERTIES, "LeaderAppendOnly": leader_append_only}
    return {name: formula for name, formula in properties.items() if name not in exempt}
