"""A random search for a violation that is already suspected, as after a proof has failed.

The `aim` says what is known: the event on which a rule may break, and the sizes and commands that
the code treats specially, such as term 1,000 or a batch of 16. A *trial* is one run in three parts:

1. A *prefix* brings the cluster to just below one of those sizes (`growth`). It is built once, and
   later trials resume a copy.
2. A few random `leaderships` follow: elections, commands, and replication to some followers.
3. Between their steps, servers restart and old messages arrive, mostly those of the aim.

`search` divides its steps among the sizes. `exchanges` has the moves that all parts share.
"""
