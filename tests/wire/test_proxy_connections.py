"""The proxy's count of open connections, by which it tells a dead member from a live one."""

import asyncio

from tests.support.etcd_bytes import message
from tests.support.mock_etcd import IDS, MockCluster, is_closed

VOTE = message("MsgVote", to=IDS["b"], sender=IDS["a"], term=2, log_term=1, index=3)


def test_a_connection_counts_for_each_member_until_it_closes_its_end(tmp_path):
    def connected():
        return {name for name, member in cluster.members.items() if member.process.connections}

    async def scene():
        async with cluster.recording():
            await cluster.start("abc")
            caller, callee = await cluster.post("a", "b", VOTE)
            assert connected() == {"a", "b"}
            caller.writer.write_eof()
            assert await is_closed(callee)
            assert connected() == {"b"}
            callee.writer.write_eof()
            assert await is_closed(caller)
            assert connected() == set()

    cluster = MockCluster(tmp_path / "run.ndjson")
    asyncio.run(scene())
