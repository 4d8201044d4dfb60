"""Loads, builds and measures the *target* of a check: the Raft that is checked.

An *adapter* is a small program that links a Raft, and lets the checker feed its servers one event
at a time. *Probes* are statements added to a build, which record the blocks of code that run.

`target` has the one type that the rest of the checker sees. The `loaders/` make it from a shipped
library, from a user's project file or from a command line, and nothing else asks which it was.

A target builds four things, each within the `session` of a command: its adapter; its `base`, the
target as it was before a change; the releases that have its `known_bugs`; and a `probed` build. By
its `probes/`, `model_check.locating` names the functions behind a finding. `measuring` records the
`coverage/` of the `protocol_code`, and the changed lines that no run has reached.

The other modules do the loaders' work. For a library, `catalogue` reads the manifests of
`model_check.adapters.libraries`, and `build` compiles an adapter with the `toolchain` of its
language (`go`, `cargo` or `maven`), against a `release` or a user's `checkout`. The `cache` keeps
the result, and `transfer` copies it to the nodes of a Ray cluster. `go_overlay` makes a Go program
with threads repeatable, and `go_runtime` applies it to a harness. `projects/` builds a user's own
Raft, by the commands of its project file.

These modules are their tools:

- `git` reads a repository, `revisions` gets the sources of the base, and `changes` compares them
  with today's.
- `processes` runs a build tool, and `confinement` limits what it may write. `errors` has the
  exceptions, and `build_errors` says why an adapter does not build.
- `go_download`, `go_settings` and `go_program` fetch Go, and read its settings and its programs.
  `supervisor` builds the programs that run a Linux program in the simulated world.
- `source_code` finds functions and lines, with `syntax_trees`. `stacks` reads the stack of a crash,
  and `assertions` recognizes functions such as ``assert``.
- `traced_code` stands in for a `probed` build if the Raft runs in the checker's own process.
- `library_part` names the library in a JSON report.

To ship another library, add a folder to `model_check.adapters.libraries`. To treat some targets
differently, add a field to `Target` that says why, and set it in the loaders.
"""
