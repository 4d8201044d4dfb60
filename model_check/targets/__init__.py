"""Loads and builds the *target* of a check: a shipped library, or a user's own project.

`catalogue` reads the manifests of `model_check.adapters.libraries`. `build` compiles an adapter
with the `toolchain` of its language (`go`, `cargo` or `maven`), against a release or a user's
`checkout`, and keeps the result in the `cache`. `known_bugs` has the named bugs of its releases,
with their saved runs. `release` gets the sources of a release, and `base` those that ``--against``
names. `projects` builds a user's own Raft, by the commands of its project file.

A build has `probes`, which record the code that runs. By these, `locating` names the functions
behind a finding. `coverage` measures the code that a check runs. `transfer` copies a build to the
nodes of a Ray cluster. `go_runtime` makes a Go program with threads repeatable.
"""
