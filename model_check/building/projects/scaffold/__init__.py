"""The files with which ``raft-ref adapter new`` sets up a project.

`layout` decides where they go, `plan` assembles them from ``adapters/templates/`` and the
skeletons, and `files` writes all or none. `go` and `rust` connect a kit's adapter to the user's
package. `gopath` finds the import path of sources without a ``go.mod``. `workflow` writes the
GitHub workflow, and the stateful test of a core.
"""
