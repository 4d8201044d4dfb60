"""Records whether the changed functions of a Python Raft run, by rewriting them on import.

``conform --against`` warns of changed lines that no run has reached. For that, this hook compiles
*probes* into those functions: statements that each set a byte in a file. It runs inside the
*adapter*, the program through which the checker drives the Raft.

A trace function would slow down every call. Python imports a copy of this module as
``sitecustomize``, so it runs in the user's Python, which may be old and lack raft-ref.
``lines.json`` beside it has the probes of each file by line. The probe of line 0 marks a load.
"""

import ast
import builtins
import json
import mmap
import os
import sys
from contextlib import suppress
from importlib import import_module
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType
from typing import Any

WITHOUT_PROBES = 2
"""The mark of a file that needs probes, but was compiled by another loader."""
_HITS = "__raft_ref_hits__"
_FOLDER = Path(__file__).parent


class _ProbeInserter(ast.NodeTransformer):
    def __init__(self, probes: dict[str, int]) -> None:
        self._left = dict(probes)

    def visit(self, node: ast.AST) -> ast.AST | list[ast.AST]:
        """Return ``node``, preceded by a probe if it is the first statement of a line with one."""
        is_one_line = isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) and (
            node.body[0].lineno == node.lineno
        )
        if not isinstance(node, ast.stmt) or is_one_line or str(node.lineno) not in self._left:
            return self.generic_visit(node)
        (probe,) = ast.parse(f"{_HITS}[{self._left.pop(str(node.lineno))}] = 1").body
        for part in ast.walk(probe):
            ast.copy_location(part, node)
        return [probe, self.generic_visit(node)]


def _install(files: dict[str, dict[str, int]], hits: mmap.mmap) -> None:
    get_code = SourceFileLoader.get_code
    compiled: dict[str, CodeType] = {}

    def with_probes(path: str) -> CodeType | None:
        probes = files.get(os.path.realpath(path), {})
        if len(probes) > 1 and path not in compiled:
            tree: Any = _ProbeInserter(probes).visit(ast.parse(Path(path).read_bytes(), path))
            compiled[path] = compile(tree, path, "exec", dont_inherit=True)
        return compiled.get(path)

    def on_import(loader: SourceFileLoader, name: str) -> CodeType | None:
        return with_probes(loader.path) or get_code(loader, name)

    def on_event(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "exec" and isinstance(code := arguments[0], CodeType):
            if probes := files.get(os.path.realpath(code.co_filename)):
                is_whole = len(probes) == 1 or code is compiled.get(code.co_filename)
                hits[probes["0"]] = max(hits[probes["0"]], 1 if is_whole else WITHOUT_PROBES)
        elif event == "cpython.run_file" and (script := with_probes(arguments[0])):
            # No loader compiles a script, so it is run here in the interpreter's place.
            main = sys.modules["__main__"]
            main.__file__ = arguments[0]
            exec(script, vars(main))  # noqa: S102 - the script that Python was told to run
            sys.exit()

    setattr(builtins, _HITS, hits)
    SourceFileLoader.get_code = on_import  # type: ignore[method-assign,assignment]
    sys.addaudithook(on_event)


if __name__ == "sitecustomize":
    sys.path.remove(str(_FOLDER))
    _own = sys.modules.pop(__name__)
    with suppress(ImportError):
        import_module(__name__)  # the user's, which this one hides
    sys.modules[__name__] = _own
    with Path(os.environ["RAFT_REF_PROBES"]).open("r+b") as _file:
        _install(json.loads((_FOLDER / "lines.json").read_bytes()), mmap.mmap(_file.fileno(), 0))
