"""Turns an adapter's class into a command, which imports the class anew in its own process."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import reduce
from pathlib import Path

from raft_ref.adapter import AdapterServer
from raft_ref.entry import CLASS_ADAPTER, FIRST_ENVIRONMENT
from raft_ref.entry.definitions import Definitions, definitions, is_library
from raft_ref.support.refusals import refusal_in
from raft_ref.support.signatures import signature_of

__tracebackhide__ = True  # for pytest

_NOT_SHOWN = re.compile(r"(?i)^PYTEST_|KEY|TOKEN|SECRET|PASS|CREDENTIAL|AUTH|URL|DSN")
"""The environment variables that no printed command has. Processes still inherit them."""
_USE_OPTIONS = 'To vary it, pass options={"NAME": "VALUE"}, which each server gets'


def is_adapter_process() -> bool:
    """Return whether this process only imports a test module for the class in it."""
    return getattr(sys.modules["__main__"].__spec__, "name", None) == CLASS_ADAPTER


def class_command(server: type) -> tuple[str, ...]:
    """Return the command of an adapter for ``server``. It also works after the test has ended.

    Raises:
        TypeError: if ``server`` is no adapter's class.
        ValueError: if a new process cannot import it, or would get other code.
        RuntimeError: if its import or its exit does something that the asyncio kit refuses.
    """
    flags = ["--asyncio"] if _is_asyncio(server) else []
    for folder in dict.fromkeys(map(os.path.abspath, sys.path)):
        is_pythons = is_library(folder) or folder == os.path.dirname(sys.executable)
        flags += ["--path", folder] if os.path.exists(folder) and not is_pythons else []
    command: tuple[str, ...] = sys.executable, "-P", "-m", CLASS_ADAPTER, *_place_of(server), *flags
    if is_adapter_process():
        return command
    fresh = None
    with suppress(ValueError):
        fresh = _fresh_definitions(server, command, os.environ)
    if fresh is None:
        command += ("--frameworks",)
        fresh = _fresh_definitions(server, command, os.environ)
    _refuse_patches(server, command, fresh)
    # All processes must iterate over a set of strings in the same order.
    return "env", "PYTHONHASHSEED=0", *_variables_of_test(fresh.files), *command


def _is_asyncio(server: object) -> bool:
    kit = getattr(sys.modules.get("raft_ref.aio.server"), "Server", ())
    if not (isinstance(server, type) and issubclass(server, (AdapterServer, kit))):
        raise TypeError(
            "give a subclass of raft_ref.aio.AsyncioServer, raft_ref.aio.ThreadedServer or "
            f"raft_ref.adapter.AdapterServer, not {server!r}"
        )
    if lacking := sorted(getattr(server, "__abstractmethods__", ())):
        raise TypeError(f"{server.__name__} must define {', '.join(lacking)}")
    if issubclass(server, kit):
        return True
    try:
        signature_of(server).bind(1, [1], {})
    except TypeError as error:
        raise TypeError(
            f"{server.__name__}.__init__ must take (self, node, nodes, options): {error}"
        ) from None
    return False


def _place_of(server: type) -> tuple[str, str]:
    """Return a file and ``MODULE:NAME`` that lead to ``server``. If a function has made the class,
    any module may have a name for it."""
    for module in (sys.modules.get(server.__module__), *sys.modules.values()):
        names = getattr(module, "__dict__", {})
        if not str(file := names.get("__file__")).endswith(".py"):
            continue
        first, *inner = server.__qualname__.split(".")
        nested = reduce(lambda outer, part: getattr(outer, part, None), inner, names.get(first))
        aliases = (name for name, value in names.items() if value is server)
        if name := server.__qualname__ if nested is server else next(aliases, ""):
            path = Path(str(file)).absolute()
            home = names["__name__"]
            if home == "__main__":
                home = getattr(names["__spec__"], "name", path.stem)
            return str(path), f"{home}:{name}"
    raise ValueError(
        f"{server.__qualname__} runs in a process of its own, which cannot import it: define the "
        f"class at the top level of a file. {_USE_OPTIONS}"
    )


def _fresh_definitions(
    server: type, command: Sequence[str], environment: Mapping[str, str]
) -> Definitions:
    done = subprocess.run(  # noqa: S603 - this very interpreter
        [*command, "--definitions"], env=environment, stdin=subprocess.DEVNULL, capture_output=True
    )
    if refusal := refusal_in(done.stderr):
        raise RuntimeError(refusal)
    if done.returncode or not done.stdout:
        frame = r'(?m)^  File "(?:<frozen|.*/raft_ref/).*\n(?:    .*\n)*'
        raise ValueError(
            f"{server.__name__} runs in a process of its own, which cannot import it. Its file "
            'must need no fixture, and start things only if __name__ == "__main__":\n'
            + re.sub(frame, "", done.stderr.decode(errors="replace"))
        )
    return Definitions(*json.loads(done.stdout))


def _refuse_patches(server: type, command: Sequence[str], fresh: Definitions) -> None:
    """Raise if the test has replaced a definition, which changes this process only. A pass would
    be about other code."""
    here = definitions(server)
    values = here.code | here.constants
    expected = fresh.code | fresh.constants
    if not (names := [name for name in expected if values.get(name) not in (None, expected[name])]):
        return
    # A value may come from chance, or from an environment variable that the test has set.
    try:
        again = _fresh_definitions(server, command, FIRST_ENVIRONMENT)
    except ValueError:  # the import needs such a variable
        again = _fresh_definitions(server, command, os.environ)
    for name in names:
        if (again.code | again.constants).get(name) == expected[name]:
            raise ValueError(
                f"{name} was changed after its import. That does not reach {server.__name__}, "
                f"which runs in a process of its own. {_USE_OPTIONS}"
            )


def _variables_of_test(files: Sequence[str]) -> list[str]:
    """Return the environment variables that the test has set and that the user's ``files`` name.
    A replay needs them too."""
    sources = b"".join(Path(file).read_bytes() for file in filter(os.path.isfile, files))
    return [
        f"{name}={value}"
        for name, value in sorted(os.environ.items() - FIRST_ENVIRONMENT.items())
        if not _NOT_SHOWN.search(name) and os.fsencode(name) in sources
    ]
