"""``.ci/slow`` records its results, and a release resumes from them."""

import os
import runpy
import shutil
import subprocess
import sys
import tomllib

import pytest

from tests.support.paths import ROOT

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="needs git")

NAMES = ["one", "two"]
TABLE = '[{0}]\nwhat = "a part"\nminutes = 3\nsources = ["{0}"]\ncommands = ["{0}"]\n'


class Clone:
    """A repository with two parts. Each has a folder of sources, and a command that is stubbed."""

    def __init__(self, root, monkeypatch):
        self.root, self._monkeypatch = root, monkeypatch
        self.record = root / ".ci/results.toml"
        self.write(".ci/parts.toml", "".join(map(TABLE.format, NAMES)))
        self.write("pyproject.toml", '[project]\nversion = "1"\ndependencies = ["click"]\n')
        self.write("one/source", "old")
        self._main = runpy.run_path(shutil.copy(ROOT / ".ci/slow", root / ".ci"))["main"]
        self.git("init")
        self.first = self.commit()

    def write(self, file, text=""):
        (self.root / file).parent.mkdir(exist_ok=True)
        (self.root / file).write_text(text, "utf-8")

    def git(self, *words):
        command = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.org", *words]
        return subprocess.check_output(command, cwd=self.root, text=True).strip()  # noqa: S603

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message=Change")
        return self.git("rev-parse", "--short=12", "HEAD")

    def slow(self, *words, code=0, **commands):
        """The parts that a run starts. A function in ``commands`` fails its part by returning 1."""
        ran = []

        def call(command, **_):
            ran.append(command[-1])
            return int(commands.get(command[-1], int)() == 1)

        self._monkeypatch.setattr(subprocess, "call", call)
        self._monkeypatch.setattr(sys, "argv", [".ci/slow", *words])
        with pytest.raises(SystemExit) as ended:
            sys.exit(self._main())
        assert ended.value.code == code
        return ran[1:]

    def recorded(self, field="result"):
        entries = tomllib.loads(self.record.read_text("utf-8"))
        return {name: entry[field] for name, entry in entries.items()}


@pytest.fixture
def clone(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith("GIT_")]:
        monkeypatch.delenv(name)  # in a hook, they point to the real repository
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    return Clone(tmp_path, monkeypatch)


def test_a_release_runs_each_part_once_also_if_the_record_is_committed(clone):
    assert clone.slow("--release", two=clone.commit) == NAMES
    assert clone.recorded("commit") == dict.fromkeys(NAMES, clone.first)
    assert clone.slow("--release") == []
    clone.commit()
    assert clone.slow() == []


def test_a_release_resumes_with_the_interrupted_part(clone):
    def interrupt():
        raise KeyboardInterrupt

    clone.slow(two=interrupt, code=130)
    assert clone.recorded() == {"one": "passed", "two": "unfinished"}
    assert clone.slow() == ["two"]


def test_a_named_part_always_runs_and_its_failure_replaces_a_pass(clone):
    clone.slow()
    assert clone.slow("one", one=lambda: 1, code=1) == ["one"]
    assert clone.recorded() == {"one": "failed", "two": "passed"}
    assert clone.slow() == ["one"]


@pytest.mark.parametrize(
    ("file", "old", "new", "again"),
    [
        ("one/source", "old", "new", ["one"]),
        (".ci/parts.toml", 'commands = ["two"]', 'commands = ["other"]', ["other"]),
        (".ci/parts.toml", "minutes = 3", "minutes = 4", []),
        ("pyproject.toml", "click", "click>=9", NAMES),
        ("pyproject.toml", '"1"', '"2"', []),
    ],
)
def test_a_change_repeats_the_parts_that_depend_on_it(clone, file, old, new, again):
    clone.slow()
    clone.write(file, (clone.root / file).read_text("utf-8").replace(old, new))
    clone.commit()
    assert clone.slow("--changed", clone.first) == again
    assert clone.slow() == again


def test_a_pass_of_a_later_commit_does_not_hold_for_an_earlier_one(clone):
    clone.write("one/source", "fixed")
    clone.commit()
    clone.slow()
    clone.git("checkout", clone.first)
    assert clone.slow() == ["one"]


def test_a_pass_of_an_unknown_commit_does_not_hold(clone, capsys):
    clone.record.write_text('one = { commit = "0123456789ab", minutes = 1, result = "passed" }')
    assert clone.slow() == NAMES
    assert "git does not find that commit" in capsys.readouterr().out


@pytest.mark.parametrize("file", ["one/source", "untracked", ".git/HEAD"])
def test_nothing_is_recorded_without_a_clean_commit(clone, file, capsys):
    clone.write(file)
    assert clone.slow() == NAMES
    assert not clone.record.exists()
    assert "passed (not recorded: no clean commit)" in capsys.readouterr().out


def test_a_part_is_unfinished_if_the_source_changes_while_it_runs(clone):
    clone.slow("one", one=lambda: (clone.write("one/source"), clone.commit()))
    assert clone.recorded() == {"one": "unfinished"}


def test_a_night_neither_skips_nor_records(clone):
    clone.slow("one")
    assert clone.slow("--nightly") == NAMES
    assert clone.recorded() == {"one": "passed"}


def test_the_list_shows_each_state_and_the_minutes_left(clone, capsys):
    entry = f'{{ commit = "{clone.first}", minutes = 2.5, result = "passed" }}'
    clone.record.write_text(f"one = {entry}\ntwo = {entry}\n")
    clone.write("two/new file")
    assert clone.slow("--list") == []
    passed = f"passed at {clone.first} in 2.5 min"
    assert capsys.readouterr().out.splitlines() == [
        f"one              done  a part [{passed}]",
        f"two             3 min  a part [{passed}, but two/new file has changed]",
        "in all          3 min",
    ]


@pytest.mark.parametrize(
    "damaged",
    [
        b"<<<<<<< HEAD",
        b"\xff",
        b"one = 1",
        b'one = { commit = "0123456", result = "passed" }',
        b'one = { commit = "HEAD", minutes = 1, result = "passed" }',
        b'one = { commit = "0123456", minutes = 1, result = "fine" }',
    ],
)
def test_a_damaged_record_is_refused_and_left_untouched(clone, damaged, capsys):
    clone.record.write_bytes(damaged)
    assert clone.slow(code=2) == []
    assert ".ci/results.toml is damaged: " in capsys.readouterr().err
    assert clone.record.read_bytes() == damaged
