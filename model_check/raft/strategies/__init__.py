"""Hypothesis strategies for all public types of `raft_ref`, to property-test your own Raft.

They need the extra ``strategies``. Most strategies take the `Config` of a server::

    @given(st.data())
    def test_my_raft(data):
        config = data.draw(configs())
        state, event = data.draw(situations(config))
        assert my_step(config, state, event) == step(config, state, event)

For runs of a whole cluster, see `model_check.step_machine`.

`states` draws configurations, logs and states, `steps` the inputs and outputs of a step, and
`members` the members of a cluster.

Terms, indexes and lengths are small, so that values are often equal, in conflict, or one apart: the
cases that Raft's rules are about. ``max_term`` and ``max_length`` set other limits. Server numbers
include 0, which is falsy in Python. No strategy uses filters. All shrink to followers, short logs
and early terms.

Roles, messages, events and fields of an extension are drawn only for a `Config` that turns it on.

A state is *consistent* if a server can reach it, as far as its own state shows:

- The base of the log is ``(0, 0)``, or a positive index and term. From there, terms never decrease,
  and the last one is at most ``current_term``.
- A server has a vote only from term 1 on, and only for a server of the cluster. A follower knows a
  leader only from term 1 on, and the leader is another server.
- A candidate or leader has voted for itself. The votes of a candidate include its own, and are not
  a majority. Its log has no entry of its term, since the term has had no leader.
- A leader has ``0 <= match_index < next_index <= last_index + 1`` for each peer. Of the entries of
  its term, it has committed exactly those that it knows a majority to hold.
- The rounds that a leader has confirmed, and those that have expired, are rounds that it has begun.
  No quorum has answered a later one, and no read waits that it could answer.
- A forwarded read waits only at a follower, and only until its index is applied.
- ``last_applied == commit_index``, which is between the log's base and its last index.

If the members can change, a majority is a quorum of the members in force, and a leader may have
committed more than it knows these to hold: earlier members have counted. In the logs of
`node_states`, each configuration is adjacent to the one before it.

`step` keeps a state consistent for all events of `situations`, but not for all of `events`: some of
these contradict entries that the server has committed, which cannot happen in a real cluster.
"""

try:
    import hypothesis  # noqa: F401 - to say what is missing
except ImportError as error:
    from raft_ref.support.installation import how_to_add

    raise ImportError(
        f"model_check.raft.strategies needs hypothesis: {how_to_add('strategies')}"
    ) from error

from model_check.raft.strategies.members import memberships
from model_check.raft.strategies.states import (
    commands,
    configs,
    entries,
    index_maps,
    logs,
    node_states,
    persistent_states,
    roles,
)
from model_check.raft.strategies.steps import events, messages, outputs, situations, transitions

__all__ = [
    "commands",
    "configs",
    "entries",
    "events",
    "index_maps",
    "logs",
    "memberships",
    "messages",
    "node_states",
    "outputs",
    "persistent_states",
    "roles",
    "situations",
    "transitions",
]
