"""The compiled search on the machines of a Ray cluster. It needs ``raft-ref[ray]``.

The search is `model_check.kernel.engine.search` itself, with other workers. The *driver*, the
process of the command, has the system, the tables and the position. Each partition is an *actor*,
which sees only numbers. So neither the system nor its values are ever serialized.

**A superstep.** The driver publishes what has changed in the tables (`increments`). Each actor
expands a batch, and leaves a *parcel* of successors for each other actor in Ray's object store; the
driver passes on only references. Each actor then stores its parcels in the order of their senders.
It begins while later senders still expand, and meanwhile the driver fills in the misses.

**The order** of a search matters only with eager steps or a beam. Then batches and insertions are
those of threads, so n actors number all states as n threads do. Otherwise, batches are larger.
Actors and threads resume each other's checkpoints.

**Loss.** Ray never restarts an actor here, since it would come back empty, and states would be
counted twice. Any loss ends the search as a whole, and `explorer` resumes it from its checkpoint.
Checkpoints pass through the driver, so that the machines need no shared file system.

Read `explorer` (the entry point), `driver` (the supersteps), then `actor` (one partition).
`connection` starts or joins a cluster, with the programs `launcher` and `watchdog`. `pool` spreads
independent calls, such as whole searches, over one.
"""
