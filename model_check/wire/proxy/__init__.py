"""A proxy that records the Raft messages of an etcd cluster: ``raft-ref record etcd``.

The recording is a wire, which ``raft-ref wire`` checks. Each member advertises a port of the proxy,
and listens on another. The proxy copies bytes, and decodes them on the side. A message is written
before its last byte is passed on, so no member acts on a message that the file lacks. If traffic
cannot be recorded, the wire gets a *gap*: a record that says that messages may be missing from
there on.

- `relay` serves the ports and connections; `relay.record` runs the proxy.
- `rafthttp`, `framing` and `raftpb` decode the bytes of a connection into messages.
- `members` has the addresses of each member, and notices its restarts.
- `voters` asks the members who votes when the recording begins.
- `recorder` turns messages into records, without users' data. `output` writes the file.
- `text` has the flags to give etcd, and the summary.
"""
