"""A value that differs between processes or machines is refused, or named in the verdict."""

import multiprocessing
import os

import pytest

from model_check.proof.adapter.loading import served_adapter
from tests.support.tinyraft import changed_tinyraft

BATCH = "BATCH = 16\n"
SOURCE = """
import collections, copy, dataclasses, datetime, enum, functools, io, logging, re, sys, threading
import time as clock, typing, warnings
from time import tzname
PAIRS = {("votes", "strict"), ("votes", "lax")}
NAMES = {"a", "b"}
TABLE = {}
TABLE.update(PAIRS)  # refused
TABLE |= PAIRS  # refused
sum(PAIRS, ())  # refused
min({frozenset("a"), frozenset("b")})  # refused
max(NAMES, key=len)  # refused
sorted("ab", key=hash)  # refused
"%s" % [NAMES]  # refused
as_list = list
as_list(NAMES)  # refused
NAMES.__iter__()  # refused
[][:] = NAMES  # refused
((first, second),) = [NAMES]  # refused
logging.makeLogRecord({}).msecs  # refused
threading.main_thread().native_id  # refused
clock.timezone  # named
tzname  # named
getattr(clock, "altzone")  # named
datetime.datetime.fromtimestamp(0)  # named
class Tenant:
    def __hash__(self):
        return hash("main")
    shard = __hash__  # refused
Tenant().shard()  # refused
class Keeping:
    def __hash__(self):
        self.kept = hash("main")  # refused
        return 1
{Tenant(), Keeping()}
logging.basicConfig(stream=sys.stderr, level=logging.INFO)
log = logging.getLogger("raft")
log.addHandler(logging.StreamHandler())
log.info("loaded")
log.addFilter([].append)
log.info("loaded")  # refused
@dataclasses.dataclass(frozen=True)
class Options:
    names: frozenset[str] = dataclasses.field(default=frozenset(NAMES))
class Role(enum.Enum):
    ONE = enum.auto()
    TWO = enum.auto()
class Pair(typing.NamedTuple):
    roles: typing.Optional[set[Role]]
@functools.cache
def size(names):
    return len(names)
def count(names):
    return len(names)
NAMES |= {"c", "d"}
TABLE["names"] = NAMES
Options(frozenset(NAMES)), Pair({Role.ONE, Role.TWO}), count(NAMES), sorted(NAMES), NAMES.union("e")
{Options(): 1, Role.ONE: 2}
re.compile("a+"), copy.deepcopy([[1]]), collections.namedtuple("Point", "x y"), size("a")
threading.Lock(), threading.Event(), warnings.simplefilter("default")
"""


def places(adapter):
    served = served_adapter([adapter])
    return [each.place for each in served.refusals], served.inputs


@pytest.mark.expensive
def test_each_read_is_refused_or_named(tmp_path):
    changed_tinyraft(tmp_path, {BATCH: f"import settings\n{BATCH}"})
    (tmp_path / "settings.py").write_text(SOURCE, "utf-8")
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        refused, inputs = pool.apply(places, (str(tmp_path / "adapter.py"),))
    lines = [*enumerate(SOURCE.splitlines(), 1)]
    assert {(os.path.basename(file), line) for file, line in refused} == {
        ("settings.py", number) for number, line in lines if line.endswith("# refused")
    }
    assert {each for each in inputs if "machine that settings.py" in each} == {
        f"the fact about the machine that settings.py:{number} reads"
        for number, line in lines
        if line.endswith("# named")
    }
