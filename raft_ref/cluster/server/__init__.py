"""One server of the cluster, without effects: inputs go in, a `Batch` of effects comes out.

**Who calls whom.** A host (`io.node` live, `simulation.host` simulated) queues what arrives in an
`inbox`. When something has arrived, or `Server.deadline` has passed, it calls `Server.handle` with
the time and the inputs. The server runs `raft_ref.step` for each event, applies committed entries
to its state machine, and returns a `Batch`. The host gives the batch to `Driver.carry_out`, and
calls `Server.handle` again only when that has returned. Nothing here reads a clock, a socket or a
disk, so the simulation runs the same code as a live server.

**The order of effects.** The driver does three things with a batch, in this order:

1. *Persist* the change of term, vote and log. A message may promise what has changed, such as a
   vote or an acknowledged entry, and the promise must survive a crash (Figure 2: "updated on stable
   storage before responding to RPCs").
2. *Trace* the steps. Their lines are also stored in the same transaction as the change, so that a
   crash cannot separate the two. They are written before anything is sent: otherwise another server
   could trace the receipt of a message whose sending appears in no trace.
3. *Send* messages to other servers, and replies to clients.

There is one exception. If the change has only new entries of a leader, and no trace is kept, they
are sent while they are written (`batch.Batch.may_send_first`). The leader counts itself for them
only in a later batch. Work on snapshot files is done beside this loop, as `jobs`.

All inputs that are ready form one batch, and a batch is one write to the disk. So the higher the
load, the more requests share a write.

**The limits** on what others can make a server hold or do:

======================================  ===========================================================
`commands.MAX_TEXT`                     one command; an entry is hardly longer
`replies.MAX_ITEMS`, `_SIZE`            one reply
`replication.MAX_ENTRIES`, `MAX_SIZE`   one AppendEntries
`replication.WINDOW`                    entries sent to a peer and not acknowledged
`inbox.MAX_WAITING`, `_SIZE`            frames of other servers that were not handled yet
`inbox.MAX_BATCH`, `_SIZE`              inputs handled at once
`outbox.MAX_QUEUED`                     frames for one peer that were not sent yet
`requests.MAX_INCARNATIONS`             restarts of other servers that are remembered
`state_machine.MAX_SESSIONS`            sessions of clients
`compaction.MAX_CHUNK`                  one part of a snapshot
`download.CHUNKS_IN_FLIGHT`             parts that were asked for; others are ignored
`snapshots.MAX_READING`                 parts that are being read for others
`administration.MAX_MEMBERS`, `_ORDERS` servers in the cluster, and orders that wait
======================================  ===========================================================

**The modules:**

================  =================================================================================
`server`          handles inputs, and collects their effects; `batch`: both of these
`replica`         runs the core, its timers and the state machine; `indexed_log`: its log
`settled`         makes a leader's steps cheaper while its members do not change
`read_batches`    answers reads by index, many at once; `rounds`: asks only a quorum
`snapshots`       takes, sends and installs snapshots; `compaction`: when; `download`: in chunks
`jobs`            the work on their files; `snapshot_format`: the content of one
`administration`  carries out an operator's `orders`; `roster`: addresses, and removed servers
`handover`        a leader hands over before it stops
`requests`        tracks each client request until its outcome is known, or cannot be
`timers`          the election timeout, the heartbeat interval (§5.2), and those of extensions
`coalescing`      merges AppendEntries, and delays small ones until earlier ones are acknowledged
`replication`     the Raft configuration: extensions, and limits on AppendEntries
`state_machine`   the key-value store, with sessions (dissertation §6.3); `overlay`: freezes it
`operations`      the commands of the store; `containers`: its lists, sets and hashes; `numbers`
`commands`        commands as words, and as the text in log entries
`replies`         the replies to clients
`frames`          what servers send each other
`inbox`           the queue of inputs; Raft messages come first
`outbox`          the queue of frames to one peer; Raft messages leave first
`sized_queue`     a queue that knows the size of its items
`storage`         changes of the persistent state, and the interface of what stores them
`driver`          carries out a batch in the order above
`tracing`         the lines of a trace
================  =================================================================================
"""
