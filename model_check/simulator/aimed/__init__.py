"""A random search for a violation that is already suspected, as after a proof has failed.

The `aim` says what is known: the rules that may break, the events that may break them, and the
sizes and commands that the code treats specially, such as term 1,000 or a batch of 16. A *trial* is
one run in two parts:

1. A *prefix* brings the cluster close to one of those sizes (`growth`), mostly by unchecked
   `leaps`. It is built once, and later trials resume a copy.
2. One of the `scenarios` follows, such as Figure 8 of the paper, or a few random `leaderships`.
   Between their steps come `disturbances`: restarts and old messages, mostly those of the aim.

`search` divides its steps among the sizes. `exchanges` has the moves that all parts share.
"""
