"""A proxy between the members of an etcd cluster that records their wire: ``raft-ref record etcd``.

Each member advertises a port of the proxy, and listens on another. The proxy copies bytes, and
decodes them on the side. A message is written before its last byte is passed on, so no member
acts on a message that the file lacks.

- `relay`: the ports and connections; `relay.record` runs the proxy.
- `rafthttp`, `framing` and `raftpb`: from the bytes of a connection to messages.
- `members`: the addresses of each member, and how its restarts are noticed.
- `voters`: asks the members who votes when the recording begins.
- `recorder`: from messages to the records of a wire, without users' data. `output` is the file.
- `text`: the flags for etcd, and the summary.
"""
