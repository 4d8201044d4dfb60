"""The asyncio `server` of `kvraft`, in the Python kit."""

from server import Server

from raft_ref.aio import AsyncioServer, State, serve


class KeyValue(AsyncioServer):
    async def start(self):
        addresses = {each: self.address(each) for each in self.servers}
        self.server = Server(self.id, addresses, "data", **self.options)
        await self.server.run()

    async def client_write(self, key, value):
        return await self.server.write(key, value)

    async def client_read(self, key):
        return await self.server.read(key)

    def applied_state(self):
        return self.server.node.store

    def state(self):
        node = self.server.node
        return State(node.term, node.vote, node.role, node.log, node.commit)


if __name__ == "__main__":
    serve(KeyValue)
