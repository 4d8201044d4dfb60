"""The network of one simulated server, in memory. The checker decides which messages arrive, and
when.

`interface` joins the transports: `streams` (TCP), `datagrams` (UDP) and `calls` (RPC without a
socket). Each finds the Raft's messages in what is written (`framing`), and passes them to the
`outbox`. `http`, `asgi`, `grpc` and `grpc_server` put common libraries on these transports.

`transports` stands in for asyncio's TCP objects, and `socket_calls` has ``loop.sock_recv`` and its
like. Blocking sockets are in `raft_ref.aio.threads`.
"""
