"""The core or a mutant behind the adapter protocol, in this process.

Every request and reply is encoded and decoded as usual. Only the pipes are missing: starting a
process would take far longer than playing a run.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from unittest.mock import patch

from model_check.raft.system import RaftNode
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.process import AdapterFailed, AdapterProcess
from model_check.stepped.protocol.replies import AdapterReply, AnyReply
from model_check.stepped.protocol.requests import AnyRequest, decode_reply, encode_request
from raft_ref import Event, Transition
from raft_ref.adapter import _AdapterHost
from tests.peers.reference.adapter import ReferenceServer


class NodeServer(ReferenceServer):
    """A server whose steps are those of ``core``."""

    def __init__(self, core: RaftNode, node: int, nodes: list[int]) -> None:
        super().__init__(node, nodes, {})
        self._core = core
        self._config, self._state = core.bounds.config(node), core.initial(node)

    def bootstrap(self, voters: list[int]) -> None:
        """The bounds of the core name the voters."""

    def features(self) -> list[str]:
        return sorted(self._core.bounds.needed_features)

    def fingerprint(self) -> str:
        return repr(self._state)  # the codec does not know the states of some mutants

    def _transition(self, event: Event) -> Transition:
        outcome = self._core.step(self._config.id, self._state, event)
        return Transition(outcome.state, outcome.outputs)


@dataclass(frozen=True, kw_only=True)
class LocalAdapter(Adapter):
    core: RaftNode

    @classmethod
    def of(cls, core: RaftNode) -> LocalAdapter:
        servers, voters = core.bounds.servers, core.bounds.voters
        return cls(command=(), step_timeout=0, servers=servers, voters=voters, core=core)

    def start(self) -> Cluster:
        return LocalCluster(self)


class LocalCluster(Cluster):
    def __init__(self, adapter: LocalAdapter) -> None:
        self._host = _AdapterHost(
            "local", lambda node, nodes, _: NodeServer(adapter.core, node, nodes)
        )
        with patch.object(AdapterProcess, "__init__", return_value=None):
            super().__init__(adapter)

    def exchange(self, requests: Sequence[AnyRequest]) -> list[AnyReply]:
        return [
            decode_reply(self._host.reply(json.loads(encode_request(each))).encode(), each)
            for each in requests
        ]

    def failed(self, reason: str, reply: AdapterReply) -> AdapterFailed:
        return AdapterFailed(f"{reason}: {reply}")

    def close(self) -> None:
        """There is no process to end."""
