"""Old import paths: the one mechanism for `raft_ref`, `spec` and `model_check`.

Each package calls `keep` with its table of moved modules and names (see `moves`). A finder imports
the modules that no longer exist. It is the last one that Python asks, so it costs present imports
nothing. A module that still exists gets a ``__getattr__`` for the names that it has lost: Python
binds each imported module in its package, whichever finder has found it, and `_Package` notices.

`model_check` also gives a table of decorators (see `changes`), which are applied at that moment:
its kernel may import nothing of `raft_ref`, and so cannot name them itself.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from functools import partial
from importlib import import_module
from importlib.machinery import ModuleSpec
from opcode import opname
from types import CodeType, ModuleType
from typing import Any

from raft_ref.compat import moves
from raft_ref.compat.changes import Adaptation
from raft_ref.compat.deprecation import calling_program, warn

_CHANGED: dict[str, dict[str, Adaptation]] = {}
"""By module and name."""


def keep(
    package: str, moved: Mapping[str, moves.Homes], changed: Mapping[str, Adaptation] | None = None
) -> None:
    """Keep the earlier forms of ``package``. The keys of ``changed`` are ``module:name``."""
    moves.MOVED.update({moves.absolute(old, package): homes for old, homes in moved.items()})
    for place, change in (changed or {}).items():
        module, _, name = place.partition(":")
        for each in moves.successors(module):
            _CHANGED.setdefault(each, {})[name] = change
    if _Finder not in sys.meta_path:
        sys.meta_path.append(_Finder)
    _adapt(sys.modules[package])


def also_a_module(old: str) -> Adaptation:
    """The change of a function that is exported under the name of the module ``old``.

    ``from package import name`` gives the function to old and new programs alike. So the function
    gets the names that the row of the module lists, as attributes.
    """

    def change(function: Any) -> Any:
        for home in moves.homes_of(old):
            vars(function).update({name: _resolve(old, name)[1] for name in home.names})
        return function

    return change


# --- modules that exist --------------------------------------------------------------------------


class _Importable(ModuleType):
    """A module that gives its old names, too, to ``from module import *``.

    It is pickled by its name, as cloudpickle does with a plain one.
    """

    @property
    def __all__(self) -> list[str]:
        listed: list[str] | None = vars(self).get("__all__")
        bound = _importing_all() if self.__name__ in moves.MOVED else None
        if bound is None:
            if listed is None:
                raise AttributeError("__all__")
            return listed
        # The program may be a present one, whose own names no old one must replace.
        old = [n for n in moves.names_of(self.__name__) if n not in bound and hasattr(self, n)]
        return [*(listed or (name for name in vars(self) if name[0] != "_")), *old]

    @__all__.setter
    def __all__(self, listed: list[str]) -> None:
        vars(self)["__all__"] = listed

    def __reduce__(self) -> tuple[Callable[[str], ModuleType], tuple[str]]:
        return import_module, (self.__name__,)


def _importing_all() -> Mapping[str, object] | None:
    """The names of the calling program, if it is executing ``from module import *``; else None."""
    frame, _ = calling_program()
    instruction = frame and opname[frame.f_code.co_code[frame.f_lasti]]
    is_star = instruction in ("IMPORT_STAR", "CALL_INTRINSIC_1")  # the second since Python 3.12
    return frame.f_locals if frame and is_star else None


class _Package(_Importable):
    """A package that adapts each submodule as soon as it is imported."""

    def __setattr__(self, name: str, value: object) -> None:
        if isinstance(value, ModuleType) and value.__name__ == f"{self.__name__}.{name}":
            if _is_leftover(value):
                value.__class__, value.__path__ = _StandIn, []
                _Finder.exec_module(value)
            if not isinstance(value, _StandIn):
                _adapt(value)
            elif name in vars(self).get("__all__", ()):
                return  # an old module must not replace what is now exported under its name
        super().__setattr__(name, value)


class _AlsoAFunction(_Importable):
    """A module that has the name of a function which its package had, and contains it."""

    def __call__(self, *args: object, **kwargs: object) -> Any:
        package, _, name = self.__name__.rpartition(".")
        present, function = _resolve(package, name)
        warn(f"{self.__name__}()", f"{present}()")
        return function(*args, **kwargs)


def _adapt(module: ModuleType) -> None:
    """Give a module its old names, and its classes and functions their old forms. Only once."""
    name, names = module.__name__, vars(module)
    if names.get("__adapted__"):
        return
    names["__adapted__"] = True
    package, _, own = name.rpartition(".")
    if "__path__" in names:
        module.__class__ = _Package
        for each in [*names.values()]:  # the submodules that it has imported itself
            if type(each) is ModuleType and each.__name__.rpartition(".")[0] == name:
                _adapt(each)
    elif package in moves.MOVED and any(own in home.names for home in moves.homes_of(package)):
        module.__class__ = _AlsoAFunction
    elif name in moves.MOVED:
        module.__class__ = _Importable
    _apply_changes(name, names)
    if name in moves.MOVED:
        names["__getattr__"] = partial(_old_name, name, otherwise=names.get("__getattr__"))


def _apply_changes(module: str, names: dict[str, Any]) -> None:
    for defined, change in _CHANGED.get(module, {}).items():
        if defined in names and getattr(names[defined], "__module__", module) == module:
            present, names[defined] = names[defined], change(names[defined])
            exported = vars(sys.modules[module.rpartition(".")[0]])  # it may have imported it
            if exported.get(defined) is present:
                exported[defined] = names[defined]


def _old_name(module: str, name: str, otherwise: Callable[[str], object] | None = None) -> object:
    """The object that ``module`` had under ``name``, with a warning."""
    # `from package import submodule` imports the submodule only if there is no such attribute.
    submodule = f"{module}.{name}"
    is_candidate = not name.startswith("_") and any(
        name in home.names or home.has_the_rest for home in moves.homes_of(module)
    )
    if is_candidate and not (moves.exists(submodule) or _is_old_module(submodule)):
        try:
            present, value = _resolve(module, name)
        except LookupError:
            pass
        else:
            if _importing_all() is None:  # which does not tell whether the name will be used
                warn(submodule, None if ".compat." in present else present)
            return value
    if otherwise is not None:
        return otherwise(name)
    raise AttributeError(f"module {module!r} has no attribute {name!r}")


def _resolve(old: str, name: str) -> tuple[str, Any]:
    """The present path of a name of the module ``old``, and the object.

    Raises:
        LookupError: if it has none.
    """
    found = moves.find(old, name)
    if found is None:
        raise LookupError(f"{old}.{name}")
    return ".".join(found), vars(sys.modules[found[0]])[found[1]]


# --- modules that do not -------------------------------------------------------------------------


def _is_old_module(name: str) -> bool:
    return name in moves.MOVED or bool(moves.present_modules(name))


def _is_leftover(module: ModuleType) -> bool:
    """Whether Python has made a package of the folder of an old one, which an updated clone keeps
    for its bytecode."""
    is_folder = type(module) is ModuleType and hasattr(module, "__path__")
    return is_folder and not vars(module).get("__file__") and _is_old_module(module.__name__)


class _StandIn(_Importable):
    """An old package, or an old module whose names were spread or renamed."""

    @property  # type: ignore[misc]
    def __all__(self) -> list[str]:
        return dir(self)

    def __getattr__(self, name: str) -> object:
        return _old_name(self.__name__, name)

    def __setattr__(self, name: str, value: object) -> None:
        super().__setattr__(name, value)
        self._mirror(name, value)

    def __delattr__(self, name: str) -> None:
        super().__delattr__(name)
        if moves.find(self.__name__, name):
            self._mirror(name, _resolve(self.__name__, name)[1])

    def _mirror(self, name: str, value: object) -> None:
        """Let a patch reach the programs that get the function of this name (`also_a_module`)."""
        package, _, own = self.__name__.rpartition(".")
        if name[0] != "_" and own in vars(sys.modules[package]).get("__all__", ()):
            setattr(getattr(sys.modules[package], own), name, value)

    def __dir__(self) -> list[str]:
        return list(moves.names_of(self.__name__))


class _Finder:
    """The finder and loader of old modules."""

    @staticmethod
    def find_spec(name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not _is_old_module(name):
            return None
        homes = map(moves.spec_of, moves.present_modules(name) if _only_moved(name) else ())
        is_package = any(each.startswith(f"{name}.") for each in moves.MOVED) or any(
            home and home.submodule_search_locations for home in homes
        )
        return ModuleSpec(name, _Finder, is_package=is_package)  # type: ignore[arg-type]

    @staticmethod
    def create_module(spec: ModuleSpec) -> ModuleType:
        return _StandIn(spec.name)

    @staticmethod
    def exec_module(module: ModuleType) -> None:
        name = module.__name__
        present = [each for each in moves.present_modules(name) if ".compat." not in each]
        warn(f"the module {name}", " and ".join(present))
        # A package always has a stand-in, or its submodules would be executed again as new ones.
        if _only_moved(name) and "__path__" not in vars(module):
            sys.modules[name] = import_module(present[0])

    @staticmethod
    def get_code(name: str) -> CodeType:
        """The code that ``python -m`` runs."""
        present = moves.present_modules(name)[0]
        source = (
            f"import runpy, {warn.__module__} as deprecation\n"
            f"deprecation.warn('python -m {name}', 'python -m {present}')\n"
            f"runpy.run_module({present!r}, run_name='__main__', alter_sys=True)"
        )
        return compile(source, name, "exec")


def _only_moved(name: str) -> bool:
    """Whether an old module is now another one, with the same names."""
    gone = (each for each in moves.successors(name) if each == name or not moves.exists(each))
    return all(len(homes) == 1 and not homes[0].names for homes in map(moves.homes_of, gone))
