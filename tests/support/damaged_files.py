"""A sample of each kind of file, ways to damage it, and the command that reads it."""

import contextlib
import gzip
import io
import json
import random
import re
from functools import cache
from unittest.mock import patch

import click

from model_check.cli.main import run
from model_check.cli.schedule import read_schedule
from model_check.raft.bounds import Bounds
from model_check.stepped.vectors.check import wrong_cases
from model_check.stepped.vectors.reading import NoSuite, read_suite
from model_check.stepped.vectors.suite import make_suite
from raft_ref.cluster.io.settings import SettingsError, read_settings
from raft_ref.support.errors import InputError
from raft_ref.support.text import abridged
from spec.monitor.profiles import ProfileError, read_profile
from tests.support.file_variants import ENCODINGS, LOGGERS, SPLITTERS, text_of
from tests.support.paths import TESTS, TRACES
from tests.support.recorded_runs import CALM, random_trace
from tests.support.untested import UNTESTED

RELEASED = TESTS / "migrations/releases/2b9d725/files"
SETTINGS = """id = 1
directory = "data"
client = "127.0.0.1:7001"
cluster = "c"
[servers]
1 = "127.0.0.1:7101"
"""
PROFILE = '[departure.stays]\nrule = "REMOVED-LEADER"\nreason = "It stays."\n'
SCHEDULE = """servers 3  # café
network fifo 9
core snapshots=true
timeout 1
deliver oldest RequestVote 1 -> 2 term=1
settle 1 2 3
request 1 "a b" x2
settle
compact 1 1
expect log 1 = 1 1
"""


def command(*arguments):
    """The exit code of a command line, and all that it prints."""
    with (
        contextlib.redirect_stdout(printed := io.StringIO()),
        contextlib.redirect_stderr(printed),
    ):
        code = run([str(each) for each in arguments])
    return code, printed.getvalue()


@cache
def report():
    arguments = ["--mutant", "vote-forgets-voted-for", "--max-log", "0", "--values", "1"]
    arguments += ["--engine", "reference", "--json", "-"]
    return command("check", *arguments)[1]


@cache
def suite():
    """The texts of a tiny suite of vectors."""
    with patch("model_check.stepped.vectors.bugs.harmful_mutants", lambda _: ()):
        return make_suite(Bounds(servers=2, max_term=1, max_log=0, values=1)).texts


def _head(path, count):
    data = path.read_bytes()
    text = (gzip.decompress(data) if path.suffix == ".gz" else data).decode()
    return text_of(text.splitlines()[:count])


def _refusing(read, *errors):
    """A reader of the library, as a command."""

    def check(path):
        try:
            read(path)
        except errors as error:
            return 2, abridged(str(error))  # as the command line does
        return 0, ""

    return check


def _check_suite(path):
    directory = path.parent / "suite"
    directory.mkdir(exist_ok=True)
    for name, text in suite().items():
        (directory / name).write_bytes(path.read_bytes() if name == "step.json" else text)
    list(map(str, wrong_cases(read_suite(directory))))


def _trace(path):
    return command("trace", UNTESTED, path, "--json", path.with_name("report.json"))


def _etcd(path):
    return command("trace", UNTESTED, "--format", "etcd", path)


_READ_SCHEDULE = _refusing(read_schedule, click.ClickException, InputError)
KINDS = {
    "trace": (lambda: _head(TRACES / "toy.ndjson", 60), _trace),
    "trace-routine": (lambda: b"".join(random_trace(3, 80, 1, CALM)).decode(), _trace),
    "trace-snapshots": (lambda: _head(TRACES / "ovsdb_snapshots.ndjson", 120), _trace),
    "trace-changes": (lambda: _head(TRACES / "hashicorp_changes.ndjson.gz", 120), _trace),
    "etcd": (lambda: _head(TRACES / "by_etcd/random_36.ndjson.gz", 90), _etcd),
    "etcd-changes": (
        lambda: _head(TRACES / "by_etcd/interaction_confchange_v2_add_double_auto.ndjson.gz", 120),
        _etcd,
    ),
    "history": (
        lambda: (TESTS / "client_histories/stale_read.ndjson").read_text(),
        lambda path: command("linearizable", path),
    ),
    "schedule": (lambda: SCHEDULE, _READ_SCHEDULE),
    "schedule-json": (lambda: (RELEASED / "played.json").read_text(), _READ_SCHEDULE),
    "profile": (
        lambda: re.sub("(?m)^#.*\n", "", (RELEASED / "etcd.toml").read_text()) + PROFILE,
        _refusing(lambda path: read_profile(path).digest, ProfileError),
    ),
    "settings": (lambda: SETTINGS, _refusing(read_settings, SettingsError)),
    "report": (report, lambda path: command("check", "replay", path)),
    "vectors": (lambda: suite()["step.json"].decode(), _refusing(_check_suite, NoSuite)),
}
"""By name: the sample, and the function that gives the exit code and the text for a file."""

HOSTILE = "<b>\"'\x1b[2J\x9b\x00\r\n::error::x\n##[error]y %%{z}%% [/b]\u202e\\"
VALID = ("0", "1", "2", "7", "4294967295", "9007199254740991")
NUMBERS = (*VALID, "-1", "1" + "0" * 30, "9" * 5000)
VALUES = (
    *("null", "true", "1.5", "1e999", "NaN", '""', '"0"', '"\\ud800"', '"²"', "[]", "{}", "[[1]]"),
    *(json.dumps(HOSTILE), "[" * 99 + "]" * 99, '{"a":' * 2000, json.dumps("x" * 20_000)),
)
_TOKEN = re.compile(r'"(?:[^"\\\n]|\\.)*"|[\w.-]+|\[[^][]*\]|\{[^{}]*\}')


def _replaced(text, pattern, choices, chance):
    found = list(re.finditer(pattern, text))
    if not found:
        return text
    one, new = chance.choice(found), chance.choice(choices)
    before = text[max(0, one.start() - 12) : one.start()]
    if chance.random() < 0.5:  # in the same field of all later lines, too
        later = re.sub(re.escape(before) + r"\d+", lambda _: before + new, text[one.end() :])
        return text[: one.start()] + new + later
    return text[: one.start()] + new + text[one.end() :]


def _changed_text(text, chance):
    lines = text.split("\n")
    at, other = chance.randrange(len(lines)), chance.randrange(len(lines))
    match chance.randrange(8):
        case 0 | 1 | 2:
            return _replaced(text, r"\d+", NUMBERS, chance)
        case 3 | 4:
            return _replaced(text, _TOKEN, VALUES, chance)
        case 5:
            return _replaced(text, _TOKEN, _TOKEN.findall(text) or [""], chance)
        case 6:
            lines.insert(at, lines[other])
        case _:
            del lines[at]
    return "\n".join(lines)


def _changed_bytes(data, chance):
    at, count = chance.randrange(len(data) + 1), chance.choice((1, 1, 3, 40))
    added = chance.choice((chance.randbytes(count), b"", b"\0" * count, b"\n", b'{"', b"\\"))
    return data[:at] if chance.random() < 0.3 else data[:at] + added + data[at + count :]


def damaged(kind, seed):
    """The bytes of a sample with a few changes."""
    chance = random.Random(f"{kind} {seed}")  # noqa: S311
    text = KINDS[kind][0]()
    if kind.startswith(("trace", "etcd")) and chance.random() < 0.25:
        logger = chance.choice([*LOGGERS.values(), *SPLITTERS.values()])
        text = text_of(logger(text.splitlines()[:30]))
    for _ in range(chance.randint(1, 3)):
        # Half of the files stay readable, so that their numbers reach the checks.
        text = _replaced(text, r"\d+", VALID, chance) if seed % 2 else _changed_text(text, chance)
    data = ENCODINGS[chance.choice(sorted(ENCODINGS))](text)
    return _changed_bytes(data, chance) if chance.random() < 0.5 and not seed % 2 else data


def require_text(printed):
    """What a command prints is short, and nothing in it acts on a terminal or a CI runner."""
    lines = printed.split("\n")
    assert [line for line in lines if not line.isprintable()] == []
    assert [line for line in lines if line.lstrip().startswith("::") or "##[" in line] == []
    assert len(printed) < 50_000


def require_an_answer(kind, seed, directory):
    """A damaged file gets a verdict or an error message, and no internal error."""
    path = directory / "file"
    path.write_bytes(damaged(kind, seed))
    code, printed = KINDS[kind][1](path)
    assert code in (0, 1, 2, 4)
    assert code != 2 or printed
    require_text(printed)
    return code
