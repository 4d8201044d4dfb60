"""The key-value store behind the kit: ``check.py [SETTING=VALUE]...``; see ``store.Style``."""

import sys

from store import NotLeader, Store, Style

from raft_ref.aio import AsyncioServer, State, WriteRefused, serve

STYLE = Style(**dict(each.split("=") for each in sys.argv[1:]))


class KeyValue(AsyncioServer):
    async def start(self):
        self.node = Store(self.id, self.peers, self.call, self.disk, STYLE, self.report_applied)
        await self.node.run()

    def state(self):
        node = self.node
        return State(node.term, node.voted_for, node.role, node.log, node.commit_index)

    async def client_write(self, key, value):
        return await self.change(["set", key, value])

    async def client_delete(self, key):
        return await self.change(["delete", key])

    async def change(self, command):
        try:
            await self.node.write(command)
        except NotLeader:
            raise WriteRefused from None
        return True

    async def client_read(self, key):
        return await self.node.get(key)

    def applied_state(self):
        return self.node.history if STYLE.machine == "list" else self.node.data

    def last_included(self):
        return self.node.base, self.node.base_term


if __name__ == "__main__":
    serve(KeyValue)
