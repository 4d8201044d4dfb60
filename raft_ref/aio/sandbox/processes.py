"""Refuses to start or signal other processes.

Landlock binds a child too. But the kit could not tell what the child was denied, and a child could
still change a file's mode. So only an import may start a process, and only to ask a question.
"""

import os
import re
import signal
import sys
import traceback
from importlib import import_module
from typing import Any

from raft_ref.aio.errors import is_import_of_library, refuse_here
from raft_ref.aio.loop import current, stop_if_faulty
from raft_ref.aio.sandbox.patching import on_audit, when_imported, wrap
from raft_ref.support import landlock

_COMMANDS = {"subprocess.Popen": 1, "os.posix_spawn": 1, "os.system": 0}
"""For each audit event, the position of the command."""
_QUERY = re.compile(
    r"(/bin/sh -c )?(\S*/)?(git (-C \S+ )?(describe|rev-parse|rev-list|log|show)|uname|hostname$)"
    r"(?!.*--output)[\w .,:=%*/+~^-]*"
)
"""Matches the usual commands by which a module learns its version or its machine."""
_ASKING_MODULES = "ctypes.util", "platform", "uuid"
_ADVICE = "Replace that part of the Raft in start(), or move it out of the import"


def install() -> None:
    """Install the guards."""
    on_audit(_COMMANDS, lambda event, arguments: _check_start(arguments[_COMMANDS[event]]))
    on_audit(["os.fork", "os.forkpty", "os.exec"], lambda *_: _refuse())
    on_audit(["os.kill", "os.killpg"], _check_signal)
    wrap(os, "abort", _end_process)
    wrap(signal, "raise_signal", _end_process)
    wrap(import_module("_posixsubprocess"), "fork_exec", _fork_exec)
    when_imported("multiprocessing.synchronize", _patch_locks)


def _patch_locks(module: Any) -> None:
    """Make multiprocessing's locks as for ``fork``. Other locks start a process to track them."""
    context = import_module("multiprocessing").get_context("fork")
    create = module.SemLock.__init__
    module.SemLock.__init__ = lambda *arguments, ctx: create(*arguments, ctx=context)


def _fork_exec(real: Any, command: Any, /, *others: Any) -> Any:
    """Start a process as multiprocessing does, which raises no audit event."""
    _check_start(command)
    return real(command, *others)


def _check_start(command: Any) -> None:
    words = command if isinstance(command, list | tuple) else [command]
    modules = {each.f_globals.get("__name__") for each, _ in traceback.walk_stack(sys._getframe())}
    is_query = _QUERY.fullmatch(" ".join(map(os.fsdecode, words))) or modules & {*_ASKING_MODULES}
    if current.loop or not (is_query or (is_import_of_library() and landlock.version())):
        _refuse()


def _refuse() -> None:
    refuse_here("starts a process", _ADVICE)


def _check_signal(event: str, arguments: tuple[Any, ...]) -> None:
    process, number = arguments
    # Signal 0 is harmless: it only asks whether the process exists.
    if number and (event, process) != ("os.kill", os.getpid()):
        refuse_here("sends a signal to another process", _ADVICE)
    if number:
        stop_if_faulty("kills itself")


def _end_process(real: Any, /, *args: Any) -> Any:
    stop_if_faulty("kills itself")
    return real(*args)
