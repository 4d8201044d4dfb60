"""Checks that an adapter's process calls its servers as `steps` does.

The proof calls the methods of a server itself. So it would not see what a changed *host*, the
object that answers the requests, or another thread does to a server between two steps.
"""

import ast
import gc
import logging
import sys
import threading
from collections.abc import Iterator, Mapping
from importlib import import_module
from pathlib import Path
from typing import Any

from model_check.proof.symbolic.paths import Refused
from raft_ref import adapter

_MODELLED = str.split(
    "ast base64 binascii bisect builtins collections contextlib copy dataclasses datetime "
    "functools hashlib heapq itertools json json.decoder json.encoder math operator "
    "pickle queue random secrets statistics time uuid zlib"
)
"""The modules whose functions the symbolic run or the host takes for Python's own."""


def parts_of(names: Mapping[str, Any]) -> dict[str, object]:
    """The globals of a module, and the attributes of the classes that it defines."""
    parts = {name: it for name, it in names.items() if not name.startswith("__")}
    for name, kind in [*parts.items()]:
        if isinstance(kind, type) and kind.__module__ == names["__name__"]:
            parts |= {f"{name}.{key}": it for key, it in vars(kind).items() if callable(it)}
    return parts


def library_parts() -> dict[str, object]:
    """The functions of Python's library on which the proof relies, and all that calls the user's
    code by itself."""
    parts: dict[str, object] = {"sys.stdin": sys.stdin, "sys.stderr": sys.stderr}
    # `loggers` checks the module's settings, such as its factory of records, when they are used.
    parts |= {f"logging.{name}": it for name, it in parts_of(vars(logging)).items() if "." in name}
    parts["logging.Formatter.converter"] = type(logging.Formatter.converter)  # it may be `gmtime`
    for module in _MODELLED:
        own = parts_of(vars(import_module(module))).items()
        parts |= {
            f"{module}.{name}": it for name, it in own if callable(it) or "._default" in f".{name}"
        }
    return parts | {
        f"gc.callbacks[{number}]": it for number, it in enumerate([*gc.callbacks, None])
    }


def refusals_of_library(before: Mapping[str, object]) -> Iterator[Refused]:
    """The refusal of a script that has changed the `library_parts`."""
    now = library_parts()
    for name in [name for name, part in before.items() if now.get(name) is not part][:1]:
        yield Refused(f"a change of `{name}`", "Leave Python's library as it is.", None)


def refusals_of_host(library: Mapping[str, Any], loaded: Mapping[str, object]) -> Iterator[Refused]:
    """The refusals for a process that is about to serve. ``loaded`` has the `parts_of` of
    ``library`` right after its import."""
    now = parts_of(library)
    changed = [name for name, part in loaded.items() if now.get(name) is not part]
    if (file := library["__file__"]) != adapter.__file__:
        own, copied = _definitions(adapter.__file__), _definitions(file)
        changed += [name for name in own | copied if own.get(name) != copied.get(name)]
    if changed:
        remedy = "Leave `raft_ref.adapter` as it is, and put that code into your `AdapterServer`."
        yield Refused(f"a change of `{changed[0]}`, which calls your servers", remedy, None)
    for thread in threading.enumerate():
        if thread is not threading.current_thread():
            remedy = "Start no thread at import, or before the call of `serve`."
            yield Refused(f"the thread {thread.name!r}, which runs between steps", remedy, None)


def _definitions(file: str) -> dict[str, str]:
    statements = ast.parse(Path(file).read_bytes()).body
    return {getattr(it, "name", None) or ast.unparse(it)[:40]: ast.dump(it) for it in statements}
