"""Checks that an adapter's process calls its servers as `steps` does.

The proof calls the methods of a server itself. So it would not see what a changed *host*, the
object that answers the requests, or another thread does to a server between two steps.
"""

import ast
import threading
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from model_check.proof.symbolic.execution import Refused
from raft_ref import adapter

_HOST = "_AdapterHost"
_PARTS = (_HOST, "_outputs", "_from", "_reports", "settings_in_force")
"""The definitions in `raft_ref.adapter` that decide what a server is asked."""


def host_parts(library: Mapping[str, Any]) -> dict[str, object]:
    """The host's definitions among the globals of `raft_ref.adapter`, or of a copy of it."""
    methods = {f"{_HOST}.{name}": it for name, it in vars(library[_HOST]).items() if callable(it)}
    return {name: library.get(name) for name in _PARTS} | methods


def refusals_of_host(library: Mapping[str, Any], loaded: Mapping[str, object]) -> Iterator[Refused]:
    """The refusals for a process that is about to serve. ``loaded`` has the `host_parts` of
    ``library`` right after its import."""
    now = host_parts(library)
    changed = [name for name, part in loaded.items() if now.get(name) is not part]
    if (file := library["__file__"]) != adapter.__file__:
        own, copied = _definitions(adapter.__file__), _definitions(file)
        changed += [name for name in _PARTS if own[name] != copied.get(name)]
    if changed:
        remedy = "Leave `raft_ref.adapter` as it is, and put that code into your `AdapterServer`."
        yield Refused(f"a change of `{changed[0]}`, which calls your servers", remedy, None)
    for thread in threading.enumerate():
        if thread is not threading.current_thread():
            remedy = "Start no thread at import, or before the call of `serve`."
            yield Refused(f"the thread {thread.name!r}, which runs between steps", remedy, None)


def _definitions(file: str) -> dict[str, str]:
    statements = ast.parse(Path(file).read_bytes()).body
    return {
        it.name: ast.dump(it) for it in statements if isinstance(it, ast.FunctionDef | ast.ClassDef)
    }
