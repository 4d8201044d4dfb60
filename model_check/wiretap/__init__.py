"""Judges an unchanged Raft by its recorded messages, its *wire*: ``raft-ref wire``.

It estimates no states. It collects what each message promises, and looks for one that contradicts
it. `judge.judge_wire` takes records and returns the verdict.

- `format` and `files`: the records, and how they are found in a file.
- `names` and `shapes`: which field means what. `corrections` is the file of ``--fields``.
- `recording`: the first pass, from records to `calls`. `origins` finds where indexes begin, and
  `starts` puts early records in their place.
- `storage`: keeps the memory level.
- `logs`: the tree of all entries that leaders have shown.
- `elections`, `commits` and `promises`: the rules, of which `checks` has the names and reasons.
- `hints`: what may explain a run in which nothing commits.
- `judge`, `report` and `text`: the verdict, as JSON, and for a terminal.
- `lab`: records and judges a solution of the Raft lab.
- `maelstrom`: runs nodes that speak Maelstrom's protocol, and records their wire.
"""
