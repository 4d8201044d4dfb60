"""The options that commands share, and how options reach a command.

A command takes each of its options as a typed keyword argument, or several that belong together as
one dataclass (`groups`).

- `values` has types of values, `common` single options, and `usage` says which ones were given.
- `settings` makes options from the fields of `Bounds`, `Setup` and the like.
- `search`, `budget`, `checkpoints`, `adapter` and `profile` have the options of one topic each. So
  have `library` (the Raft to check), `untested` and `bench`.
- `project` takes defaults from ``raft-ref.toml``, and `building` shows the progress of builds.
"""
