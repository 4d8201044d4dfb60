"""Makes Python rewrite each module that it imports from now on, other than its own library.

The process stays so until it ends. Modules of raft-ref's own Raft are imported anew, so that a
user's adapter, or one for that Raft, gets them rewritten too.
"""

import ast
import atexit
import builtins
import importlib.util
import os
import re
import sys
import sysconfig
from functools import cache
from importlib.machinery import SourceFileLoader
from types import CodeType, ModuleType

from model_check.proof.symbolic import hooks
from model_check.proof.symbolic.classes import REWRITTEN, watch_cached_properties
from model_check.proof.symbolic.coverage import COVERAGE
from model_check.proof.symbolic.environment import replace_sources
from model_check.proof.symbolic.errors import monitor_exceptions
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.intermediates import number_operands
from model_check.proof.symbolic.rewriting import rewritten_module

_NEVER_IN_A_STEP = ("model_check", "spec", "pytest", "_pytest", "pluggy", "hypothesis", "z3")
"""Large packages that a file with an adapter may import, such as a file of tests."""
_STANDARD_LIBRARY = sysconfig.get_path("stdlib")
"""Found here, since that call may import, which must not happen inside an import."""
_EARLIER_FILES: set[object] = set()
"""The files of the modules that were imported before the rewriting began."""
_GENERATED = re.compile(
    r"namedtuple_|\S+ <(frozen|attrs generated) |\S+ <string> __create_fn__|.* <module>$"
)
"""Matches the module, file and name of the library's generated code, and of a module's body."""


def rewritten_code(file: str) -> CodeType:
    """The code of a file, in which each function has both bodies."""
    with open(file, "rb") as source:
        tree = ast.parse(source.read(), file)
    RUN.files.add(file)
    if file not in RUN.own_files:
        number_operands(tree, file)
    code = compile(rewritten_module(tree, file), file, "exec", dont_inherit=True)
    COVERAGE.watch(code, tree)
    waiting = [code]
    for each in waiting:
        REWRITTEN[id(each)] = each
        waiting += (it for it in each.co_consts if type(it) is CodeType)
    return code


def _on_start(code: CodeType, _: int) -> object:
    """Refuse a function of the user's that was not rewritten, if Python calls it as an operator."""
    names = sys._getframe(1).f_globals
    module, file = str(names.get("__name__")), code.co_filename
    is_imported = file == names.get("__file__")
    is_library = is_imported and (file in _EARLIER_FILES or not _is_rewritten(module, file))
    is_generated = _GENERATED.match(f"{module} {file} {code.co_qualname}")
    if id(code) in REWRITTEN or is_library or is_generated:
        return sys.monitoring.DISABLE
    if RUN.is_on:
        RUN.refuse(f"`{code.co_name}`, which is in no imported source file", "Put it into one.")
    return None


def _monitor() -> None:
    _EARLIER_FILES.update(getattr(each, "__file__", None) for each in [*sys.modules.values()])
    monitoring = sys.monitoring
    tool = max(each for each in range(5) if monitoring.get_tool(each) is None)
    monitoring.use_tool_id(tool, __name__)
    monitoring.register_callback(tool, monitoring.events.PY_START, _on_start)
    monitoring.set_events(tool, monitoring.events.PY_START)
    monitor_exceptions(tool)
    atexit.register(monitoring.free_tool_id, tool)  # the callbacks outlive their modules


def _is_rewritten(name: str, file: str) -> bool:
    is_standard = file.startswith(_STANDARD_LIBRARY) and "-packages" not in file
    return not is_standard and name.partition(".")[0] not in _NEVER_IN_A_STEP


def _own_module(name: str) -> ModuleType:
    """Import a module of this package, rewritten."""
    module = ModuleType(f"{__package__}.{name}")
    file = module.__file__ = os.path.join(os.path.dirname(__file__), f"{name}.py")
    vars(module)["__builtins__"] = builtins  # beside a user's `spec`, this module has a copy
    sys.modules[module.__name__] = module
    RUN.own_files.add(file)
    exec(rewritten_code(file), vars(module))  # noqa: S102 - a file of this package
    return module


@cache
def rewrite_imports() -> None:
    """Begin to rewrite. A later call does nothing."""
    setattr(builtins, hooks.NAME, hooks)
    sys.dont_write_bytecode = True
    _monitor()
    replace_sources()
    watch_cached_properties()
    _own_module("python_iterators")
    _own_module("python_objects")
    _own_module("python_containers")
    _own_module("python_sorting")
    RUN.models = _own_module("python_models")

    for name in [each for each in sys.modules if each.partition(".")[0] == "raft_ref"]:
        del sys.modules[name]
    plain_code = SourceFileLoader.get_code

    def get_code(loader: SourceFileLoader, name: str) -> CodeType | None:
        if _is_rewritten(name, loader.path):
            return rewritten_code(loader.path)
        return plain_code(loader, name)

    plain_run = SourceFileLoader.exec_module

    def exec_module(loader: SourceFileLoader, module: ModuleType) -> None:
        if not RUN.is_on:
            return plain_run(loader, module)
        if _is_rewritten(module.__name__, loader.path):  # by a `lazy import` of Python 3.15
            hooks.refuse_import(module.__name__)
        with RUN.plainly():
            plain_run(loader, module)
        return RUN.share([module])

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]
    SourceFileLoader.exec_module = exec_module  # type: ignore[method-assign, assignment]
    importlib.invalidate_caches()
