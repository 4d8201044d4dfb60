"""The adapters that raft-ref ships for real Raft libraries, and the code that builds them.

An adapter is a small program that links a Raft library, and lets the checker feed its servers one
event at a time. Each library has a folder here, with its adapter's sources and a manifest,
``library.toml``. `catalogue` reads the manifests. `build` compiles an adapter with the `toolchain`
of its language (`go`, `cargo` or `maven`), against a release or a user's `checkout`, and keeps the
result in the `cache`. `known_bugs` has the named bugs of its releases, with their saved runs.
`release` gets the sources of a release, and `base` those that ``--against`` names.
A build has `probes`, which record the code that runs. By these, `locating` names the functions
behind a finding. `coverage` measures the code that a check runs. `transfer` copies a build to the
nodes of a Ray cluster. `projects` builds a user's own Raft, by the commands of its project file.

To add a library:

1. Put its adapter, build file and ``library.toml`` into a new folder, named as the library with
   ``_`` for ``-``. The build adds the protocol file that ``raft-ref adapter new`` writes.
2. Put files that differ between versions into ``api/VERSION/``. The newest that compiles is used.
   A checkout also gets each ``api/unreleased/NAME.*`` if its sources contain that NAME.
3. Put its known bugs, if any, into ``findings/known.toml``, beside their schedules, and its fixed
   bugs into ``history/bugs.toml``.
4. Write ``tests/libraries/FOLDER/fork.toml``. ``.ci/slow libraries`` then builds and checks it.
5. Name it in ``README.md`` and ``docs/how-to/check-a-library.md``.

A library that starts its own threads cannot be fed single events. It has a harness instead: a
program that runs a whole cluster under random faults, and records the messages. The harness is
built with ``steering/`` and the `go_runtime`, and `model_check.wiretap.threaded` checks its runs.
"""
