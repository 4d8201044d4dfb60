"""Guided random runs: a search that knows no bug.

An exhaustive search is complete within bounds that somebody chose. These runs are long, mix all
features, and go where they have not been:

- Each run draws its own features and rates of events and faults, and leaves some out altogether.
  This is *swarm testing*.
- A step has a *situation* (`model_check.raft.situations`), known before it is taken. Of several
  possible steps, the environment takes the step whose situation is rarest. A run that reaches a new
  situation, or a new pair of them, is kept and extended (`search`).

A `survey` goes on after a violation, and notes its `precursors` and `variants`.

`large` has the runs in which some quantity grows large, and `extent` the sizes that runs reach.

As in ModelFuzz (https://arxiv.org/abs/2410.02307), coverage is of the protocol, not the code. The
fault rates of each run follow TigerBeetle's simulator
(https://github.com/tigerbeetle/tigerbeetle/blob/main/docs/about/vopr.md). Further:

- Timers and requests also arrive where they should have no effect.
- An adapter's disk or apply thread sometimes pauses (`model_check.drive.choosers.backlogs`).
- Each command is new, except that one in ten equals the last command in the log.
- After the first 6,000 steps of a rung, a run also draws a size, on a logarithmic scale. At most
  one run in four then repeats a command, read, restart or heartbeat that often: up to 150 times at
  the depth ``quick``, and 600 at ``deep``.
- An adapter's servers return to an earlier state by the shortest known path to its fingerprint.
  Beyond ``quick``, rungs of three servers repeat whole runs instead, since a fingerprint may omit
  state.
"""
