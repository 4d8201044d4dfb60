"""Coverage-guided random testing of a Raft cluster: a search that aims at no particular bug.

An exhaustive search is complete only within small bounds. These runs are long, mix all features,
and prefer steps that they have seldom taken:

- Each run draws its own features and rates of events and faults, and leaves some out altogether.
  This is *swarm testing*.
- Of several possible steps, the step whose situation is rarest is taken. A run that reaches a new
  situation, or a new pair of them, is kept and extended (`search`).

`continuing` has the search that goes on after a violation. It records which rules were broken
before each violation (`earlier_violations`), and other ways to break the same rule (`variants`).

`scenes` and `disks` take only scripted runs.

`large` plans runs in which some quantity grows large, and `extent` measures the sizes reached.

As in ModelFuzz (https://arxiv.org/abs/2410.02307), coverage is of the protocol, not the code. The
fault rates of each run follow TigerBeetle's simulator
(https://github.com/tigerbeetle/tigerbeetle/blob/main/docs/about/vopr.md). Further:

- Timers and requests also arrive where they should have no effect.
- Behind an adapter, the disk or the apply thread sometimes pauses
  (`model_check.simulator.choosers.backlogs`).
- Each command is new, except that one in ten equals the last command in the log.
- After the first 6,000 steps of a search, a run also draws a size, on a logarithmic scale. At most
  one run in four then repeats a command, read, restart or heartbeat that often: up to 150 times at
  the depth ``quick``, and 600 at ``deep``.
- An adapter's servers return to an earlier state by the shortest known path to its fingerprint.
  Beyond ``quick``, searches on three servers repeat whole runs instead, since a fingerprint may
  omit state.
"""
