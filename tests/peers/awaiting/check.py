"""The test of async_raft.py, as a user writes it."""

from async_raft import AsyncNode

from raft_ref.aio import AsyncioServer, State
from raft_ref.testing import assert_conforms


class MyRaft(AsyncioServer):
    fixed_servers = 3  # since raft.py always has three servers

    async def start(self):
        self.node = AsyncNode(self.id, self.call, self.disk)
        await self.node.run()

    async def propose(self, command):
        await self.node.submit(command)

    def state(self):
        node = self.node
        return State(node.term, node.voted_for, node.role, node.log, node.commit)


def test_my_raft():
    # It answers no client, and has no state machine.
    assert_conforms(MyRaft, allow_untested="answers,applying")
