"""The scripts by which a stepped Raft plays the scenes of `model_check.scenes`.

A *way* is one script for a scene, and a *play* is one run of a way. A way acts on what the servers
do, and draws its details. It never says whether it has succeeded: the scene's goal is a condition
on the steps of the run.

- `table` gives each scene its goal and its ways.
- `drawing` makes a play: it draws the settings, and the part of each server.
- `goals` has those conditions, and `record` the facts of a run on which they rest.
- `play` and its base class `environment` have the actions of which the ways are made.
- The ways are in `elections`, `logs`, `reads`, `restarts`, `snapshots`, `writes` and `network`.

`model_check.simulator.guided.scenes` plays the scenes as a search of their own, and
`model_check.simulator.guided.search` plays them among its random runs.
"""
