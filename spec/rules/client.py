"""The rule on redirecting clients (§8): a server may name only a leader that it knows of.

The function gets one observed step of one server, and returns how that step breaks the rule in its
docstring, or None. `spec.rule_forms.Rule` explains the arguments of ``@rule``. The step's
``evidence`` is the monitor's own record of the messages that have reached the server.
"""

from raft_ref import NotLeader, replication
from spec.describe import servers_text
from spec.observation.extensions.pulling import FetchRefused
from spec.observation.observed_step import ObservedStep
from spec.rule_forms import Mismatch, rule


@rule(
    "client",
    cites="§5.1, §8",
    observes="current_term role redirect",
    concerns="NotLeader sends_FetchRefused",
    allowed_by="leaders",
    exercised_by="redirect",
    implemented_by=replication.known_leader,
)
def redirect_leader(step: ObservedStep) -> Mismatch | None:
    """A server redirects a client only to a leader of the current term: to itself, or to a server
    whose AppendEntries of that term, or whose heartbeat without a term, it has received."""
    # A server may always answer without naming a leader. A FetchRefused redirects a peer, which
    # may pass the name on.
    # A heartbeat without a term may be of any term, and APPEND-LEADER binds its sender.
    leaders = step.after.evidence.leaders | step.after.evidence.termless_leaders
    answers: list[NotLeader | FetchRefused] = [*step.redirected, *step.sent(FetchRefused)]
    for answer in answers:
        if answer.leader is not None and answer.leader not in leaders:
            term = step.after.state.current_term
            known = f" ({servers_text(leaders)})" if leaders else ""
            expected = f"none, or a leader of term {term}{known}"
            asker = "a client" if isinstance(answer, NotLeader) else f"S{answer.destination}"
            return Mismatch(
                f"the leader named to {asker}", expected, f"S{answer.leader}", key="named-leader"
            )
    return None
