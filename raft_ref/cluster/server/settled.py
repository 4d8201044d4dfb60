"""A fast path for a Raft leader's steps while no membership change is in progress.

Before each step, `replica` asks `SettledMembers` which `Config`, the set of enabled extensions and
servers, to give to the *core*, the pure Raft.

With `single_server_changes`, each step of a leader also looks for all that a new configuration may
call for (`raft_ref.reconfiguration.follow_up`). That is a third of its time. Suppose that the log
has no configuration after its snapshot, whose members are all voters, the leader among them. Then a
request or a voter's reply has the same result as in a cluster of these voters whose members are
fixed. So the core gets the `Config` of that cluster. A test compares the two in simulation.
"""

from dataclasses import dataclass, replace

from raft_ref.cluster.server.indexed_log import IndexedLog
from raft_ref.config import Config
from raft_ref.events import ClientRequest, Event, ReadRequest, Receive
from raft_ref.messages import AppendEntriesReply
from raft_ref.types import Leader, Members, NodeState


@dataclass(slots=True)
class SettledMembers:
    """Chooses the `Config` for each step of one server."""

    _last: tuple[Config, Members, Config | None] | None = None

    def config_for(self, config: Config, state: NodeState, event: Event) -> Config:
        """``config``, or one with which this step has the same result sooner."""
        leader = state.role
        log = state.persistent.log
        if not isinstance(leader, Leader) or leader.transferee is not None:
            return config
        members = log.snapshot_members
        if members is None or not isinstance(log, IndexedLog) or log.configurations:
            return config
        fixed = self._fixed(config, members)
        if fixed is None:
            return config
        if isinstance(event, Receive):
            reply = event.message
            is_usual = isinstance(reply, AppendEntriesReply) and reply.source in fixed.servers
        else:
            is_usual = isinstance(event, ClientRequest | ReadRequest)
        return fixed if is_usual else config

    def _fixed(self, config: Config, members: Members) -> Config | None:
        last = self._last
        if last is None or last[0] is not config or last[1] is not members:
            fixed = None
            voters = members.voters
            if config.single_server_changes and members.servers == voters and config.id in voters:
                fixed = replace(config, servers=voters, single_server_changes=False)
            last = self._last = config, members, fixed
        return last[2]
