"""The names of the standard library that a module under proof may use.

Each gives the same result in every process, and changes nothing but its arguments. The interpreter
reads fewer of them: the others may serve in annotations, for constants, and in code that no step
reaches.
"""

import bisect
import builtins
import collections.abc
import heapq
import itertools
import math
from types import AsyncGeneratorType, CoroutineType, GeneratorType, ModuleType, TracebackType
from typing import TypeAliasType, TypeVar


def _public(module: ModuleType) -> str:
    return " ".join(name for name in vars(module) if not name.startswith("_"))


def _table(**names: str) -> frozenset[str]:
    return frozenset(
        f"{module.replace('_dot_', '.')}.{name}"
        for module, own in names.items()
        for name in own.split()
    )


_EXCEPTIONS = " ".join(
    name
    for name, value in vars(builtins).items()
    if isinstance(value, type) and issubclass(value, BaseException)
)

PURE = _table(
    __future__="annotations",
    abc="ABC abstractmethod",
    bisect=_public(bisect),
    builtins=f"{_EXCEPTIONS} NotImplemented abs all any bool bytes callable chr classmethod dict "
    "divmod enumerate filter float frozenset int isinstance issubclass iter len list map max min "
    "next object ord pow print property range repr reversed round set slice sorted staticmethod "
    "str sum super tuple type zip",
    collections="Counter OrderedDict defaultdict deque namedtuple",
    collections_dot_abc=" ".join(collections.abc.__all__),
    contextlib="suppress",
    copy="copy deepcopy",
    dataclasses="InitVar KW_ONLY MISSING asdict astuple field fields is_dataclass replace",
    enum="Enum Flag IntEnum StrEnum auto unique",
    functools="cache cached_property lru_cache partial reduce",
    heapq=_public(heapq),
    itertools=_public(itertools),
    math=_public(math),
    operator="add and_ eq ge gt itemgetter le lt mul ne neg not_ or_ sub",
    statistics="mean median median_high median_low",
    types="MappingProxyType NoneType",
    typing="AbstractSet Annotated Any Callable ClassVar Collection Dict Final FrozenSet Generator "
    "Generic Iterable Iterator List Literal Mapping NamedTuple Never NewType NoReturn Optional "
    "ParamSpec Protocol Self Sequence Set TYPE_CHECKING Tuple Type TypeAlias TypeGuard TypeVar "
    "TypedDict Union assert_never cast",
)
DECORATORS = _table(
    dataclasses="dataclass", functools="total_ordering wraps", typing="final overload override"
)
"""These change what they are applied to, so they are allowed only after ``@``."""
BY_CONSTANT = _table(builtins="getattr hasattr")
"""These are allowed with an attribute that is written out."""
OF_HASHES = _table(builtins="hash")
"""The hash of a text differs between processes, so this is allowed only in ``__hash__``."""

MACHINERY = frozenset({"raft_ref", "raft_ref.schema"})
"""Our two modules that need reflection: one imports the core lazily, one describes its types."""
OF_MACHINERY = _table(
    builtins="getattr globals hasattr vars",
    importlib="import_module",
    importlib_dot_util="find_spec",
    types="UnionType",
    typing="get_args get_origin get_type_hints",
)
"""The further names with which they do that."""

SPECIAL_VARIABLES = frozenset({"__all__", "__author__", "__version__"})
SPECIAL_CLASS_VARIABLES = frozenset({"__slots__"})

_LAZY = TypeAliasType, TypeVar
INTERNALS = frozenset({"format", "format_map", "keywords", "register"}) | {
    name
    for kind in (GeneratorType, CoroutineType, AsyncGeneratorType, TracebackType, *_LAZY)
    for name in vars(kind)
    if name.startswith(("gi_", "cr_", "ag_", "tb_", "evaluate_"))
}
"""The attributes with ordinary names by which the values of `PURE` give access to any attribute, to
the arguments of a ``partial``, to the virtual subclasses of a class, to a frame, or to the code
of a type."""

READING_METHODS = frozenset(
    {"copy", "count", "get", "index", "items", "keys", "values"}
    | {"difference", "intersection", "isdisjoint", "issubset", "issuperset", "union"}
)
READING_FUNCTIONS = frozenset(
    {all, any, dict, enumerate, frozenset, len, list, max, min, reversed, set, sorted, sum, tuple}
)
"""Given a list, a set or a dict as the only argument, these neither change nor return it."""
