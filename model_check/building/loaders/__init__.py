"""The three ways to load a `model_check.building.target.Target`.

`library` loads a shipped library from its ``library.toml``, `project` a user's Raft from its
``raft-ref.toml``, and `command` a bare command. Only the options that choose a target import them.
For a library, `library_base` finds the version to compare with, and `library_build` maps coverage
and stacks back to its source.
"""
