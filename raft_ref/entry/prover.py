"""Starts a worker of ``raft-ref prove`` in the user's Python: ``python -P prover.py REQUEST``.

That Python may lack raft-ref, or have another version of it. So this file is run by its path, and
loads the packages beside it, while the import path stays that of the user's adapter.
"""

import json
import sys
from importlib.machinery import PathFinder
from importlib.util import module_from_spec
from pathlib import Path
from pkgutil import resolve_name


def _load(package: str) -> None:
    spec = PathFinder.find_spec(package, [str(Path(__file__).parents[2])])
    if spec is None or spec.loader is None:
        raise ModuleNotFoundError(package)
    sys.modules[package] = module = module_from_spec(spec)
    spec.loader.exec_module(module)


if __name__ == "__main__":
    request = json.loads(Path(sys.argv[1]).read_bytes())
    if sys.version_info < (3, 14):  # it could not even parse the prover
        problem = f"the adapter's Python, {sys.executable}, is too old. Use Python 3.14 or later"
        Path(request["result_file"]).write_text(json.dumps({"unprovable": problem}), "ascii")
        sys.exit()
    sys.path[:] = request["path"]
    _load("raft_ref")
    _load("model_check")  # which finds our package `spec`, even beside one of the user's
    resolve_name("model_check.conform.proving.worker:main")(request)
