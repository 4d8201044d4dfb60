"""The program ``.ci/slow``. It needs only the standard library, so it runs in a fresh clone.

A *part* is a group of slow checks that runs as a unit. The *gate* is the parts that must pass on
the source of a release; the others run in *rotation*.

- `parts` reads the table of parts, and `record` keeps the result and the duration of each.
- `changes` asks git which files differ from a commit.
- `planning` chooses the parts for a change or a night, and `gate` decides on a release.
- `running` runs parts, and `cli` is the command line.
"""
