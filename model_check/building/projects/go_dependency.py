"""Copies a Raft library that a user's Go program imports into the copy of the user's project.

To locate a bug, raft-ref rebuilds the project from a copy with *probes*, inserted calls that record
which code runs. If the Raft is a dependency, its code is in Go's module cache, and would get none.
A linked module is taken for a Raft if it has a function named like ``requestVote`` or ``campaign``.
A `Tree` holds a copy's files in memory.
"""

import os
import re
from pathlib import Path

from model_check.adapters.kits import GOROUTINES
from model_check.building.checkout import Tree, TreeFile, read_files
from model_check.building.go import find_go
from model_check.building.go_program import linked_modules
from model_check.building.processes import run_tool
from model_check.building.protocol_code import handwritten

_REQUESTS_VOTES = re.compile(rb"(?i)func [^\n]*(?:request_?vote|vote_?request|campaign)")


def with_raft_modules(
    tree: Tree, root: Path, manifest: Path, program: Path
) -> tuple[Tree, dict[str, str]]:
    """Return ``tree`` with a copy of each Raft that ``program`` links, and the linked sources of
    those copies. The folder of a copy is ``module@version``, as in Go's stacks.

    ``tree`` begins at ``root``, and has the program's ``go.mod``, the ``manifest``.
    """
    tree = dict(tree)
    sources = dict[str, str]()
    content = program.read_bytes() if program.is_file() else b""
    command = find_go(manifest.parent).program, "env", "GOMODCACHE"
    cache = Path(run_tool(command, manifest.parent, os.environ)[1].strip())
    own = manifest.relative_to(root).as_posix()
    for module in linked_modules(program):
        name = f"{module.path}@{module.version}"
        # The module cache writes a capital letter as "!" and the small letter.
        folder = cache / re.sub("[A-Z]", lambda it: f"!{it[0].lower()}", module.replacement or name)
        if module.replacement.startswith((".", "/")):
            folder = (manifest.parent / module.replacement).resolve()
            if folder.is_relative_to(root) and "vendor" not in folder.relative_to(root).parts:
                continue  # the project's own code
        # For its tracebacks, a program names each of its files.
        linked = map(os.fsdecode, re.findall(re.escape(name.encode()) + rb"/([^\0]+\.go)", content))
        texts = {it: (folder / it).read_bytes() for it in {*linked} if (folder / it).is_file()}
        if module.path == f"raftref/{GOROUTINES}" or own not in tree:
            continue
        if any(map(_REQUESTS_VOTES.search, texts.values())):
            files = {"go.mod": f"module {module.path}\n".encode()} | read_files(folder)
            tree |= {f"{name}/{it}": TreeFile(files[it]) for it in files if "_test.go" not in it}
            decoded = {it: texts[it].decode(errors="surrogateescape") for it in sorted(texts)}
            sources |= {f"{name}/{it}": text for it, text in handwritten(decoded).items()}
            copy = os.path.relpath(root / name, manifest.parent)
            line = f'\nreplace {module.path} {module.version} => "./{copy}"\n'
            tree[own] = TreeFile(tree[own].content + line.encode())
    return tree, sources
