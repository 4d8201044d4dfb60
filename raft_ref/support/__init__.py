"""Small tools that the kits, the cluster and `spec` share, and that need only the standard library.

They are not part of the core. `model_check.inputs` reads logs.

- `limits` and `errors`: how large a file may be, and how a problem is reported.
- `utf8`: the one encoding that is read, and the error for any other.
- `documents`: settings files, as text or TOML.
- `landlock`: how a process gives up the right to change files. `refusals` reports an attempt.
- `scratch`: a directory for the private files of simulated servers.
- `checksums`: whether the user has changed a directory of results.
- `packages`: which source files belong to installed packages.
- `text`: makes text from these files safe to print. `github` writes annotations for a workflow.
- `systems` and `installation`: what needs Linux or an extra, and how to say so.
- `field_names`: the names by which kits and checks recognize the fields of a user's Raft.
- `signatures`: the parameters of a user's function.
"""
