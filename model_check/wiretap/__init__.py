"""Judges an unchanged Raft by its recorded messages, its *wire*: ``raft-ref wire``.

It estimates no states. It collects what each message promises, and looks for one that contradicts
it. `judge.judge_wire` takes records and returns the verdict.

- `format` and `files`: the records, and how they are found in a file.
- `names` and `shapes`: which field means what. `corrections` is the file of ``--fields``.
- `recording`: the first pass, from records to `calls`. It reads `messages`, also `one_way` ones,
  their `entries` and `configurations`, and the `roster` of servers. `origins` finds where indexes
  begin, and `starts` puts early records in their place.
- `storage`: keeps the memory level.
- `logs`: the tree of all entries that leaders have shown, and which were `carried`.
  `membership` has their `voters`.
- `knowledge`: the most that each server can know of commits.
- `all_checks`: the second pass, through `elections`, `pre_votes`, `commits`, `completeness`,
  `promises` and `losses`. `checks` has the names and reasons of the rules, and `late_start` what
  may precede the wire.
- `hints`: what may explain a run in which nothing commits.
- `judge`, `report` and `text`: the verdict, as JSON, and for a terminal.
- `lab`: records and judges a solution of the Raft lab.
- `maelstrom`: runs nodes that speak Maelstrom's protocol, and records their wire.
- `proxy`: records the wire of a running cluster of etcd.
"""
