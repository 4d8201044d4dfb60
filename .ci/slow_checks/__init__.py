"""The program ``.ci/slow``. It needs only the standard library, so it runs in a fresh clone.

A *part* is a group of slow checks that runs as a unit.

- `parts` reads the table of parts, and `record` keeps the result and the duration of each.
- `changes` finds the files that differ from a commit; `normal_form` lets it ignore comments.
- `distance` measures how near a part is to a file, and `planning` chooses parts by that.
- `running` runs parts, and `cli` is the command line.
"""
