"""``.ci/slow`` in a small repository: its gate, its rotation, its budgets and its record."""

import os
import re
import shutil
import subprocess
import sys
import tomllib

import psutil
import pytest

from slow_checks.cli import main

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="needs git")

NAMES = ["one", "two"]
TABLE = '[{0}]\nwhat = "a part"\ngate = true\nestimate = 3\nsources = ["{0}"]\ncommands = ["{0}"]\n'


class Clone:
    """A repository with two parts. Each has a folder of sources, and a command that is stubbed."""

    def __init__(self, root, monkeypatch):
        self.root, self._monkeypatch = root, monkeypatch
        self.record = root / ".ci/results.toml"
        self.write(".ci/parts.toml", "".join(map(TABLE.format, NAMES)))
        self.write("one/source", "old")
        self.write("one/code.py", "x = 1")
        self.git("init")
        self.first = self.commit()

    def write(self, file, text=""):
        (self.root / file).parent.mkdir(parents=True, exist_ok=True)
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
        with pytest.raises(SystemExit) as ended:
            sys.exit(main(self.root, words))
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


@pytest.mark.expensive
def test_the_gate_runs_each_part_once_also_if_the_record_is_committed(clone, capsys):
    assert clone.slow("--release", two=clone.commit) == NAMES
    assert clone.recorded("commit") == dict.fromkeys([*NAMES, "gate"], clone.first)
    clone.commit()
    capsys.readouterr()
    assert clone.slow() == []
    assert f"the gate is passed at {clone.first}" in capsys.readouterr().out
    assert clone.git("status", "--porcelain") == ""


def test_a_release_resumes_with_the_interrupted_part(clone):
    clone.slow(two=interrupt, code=130)
    assert clone.recorded() == {"one": "passed", "two": "unfinished"}
    assert clone.slow() == ["two"]


@pytest.mark.expensive
def test_the_gate_runs_in_pieces_and_passes_only_with_the_last(clone, capsys):
    piece = "--release", "--budget=5m"
    assert clone.slow("--release", "--budget=1m", code=2) == []
    assert clone.slow(*piece, one=lambda: 1, code=1) == ["one"]
    assert "two has not passed on this source" in capsys.readouterr().out
    assert clone.slow(*piece, code=1) == ["two"]
    assert "gate" not in clone.recorded()
    assert clone.slow(*piece) == ["one"]


@pytest.mark.expensive
def test_a_named_part_always_runs_and_its_failure_replaces_a_pass(clone):
    clone.slow()
    assert clone.slow("one", one=lambda: 1, code=1) == ["one"]
    assert clone.recorded() == {"gate": "passed", "one": "failed", "two": "passed"}
    assert clone.slow() == ["one"]


@pytest.mark.expensive
def test_any_other_change_repeats_the_whole_gate(clone):
    clone.slow()
    clone.write("README.md", "new")
    second = clone.commit()
    assert clone.slow() == NAMES
    assert clone.recorded("commit")["gate"] == second


@pytest.mark.expensive
def test_the_gate_is_not_passed_by_parts_of_two_commits(clone):
    assert clone.slow(two=lambda: (clone.write("one/source"), clone.commit()), code=1) == NAMES
    assert clone.slow("two") == ["two"]
    assert clone.slow() == ["one"]


def test_the_gate_is_not_passed_if_its_environment_cannot_be_made(clone, monkeypatch):
    monkeypatch.setattr(subprocess, "call", lambda *_, **__: 1)
    assert main(clone.root, []) == 1


def add_rotation(clone, *names):
    tables = [*map(TABLE.format, NAMES), *map(TABLE.replace("gate = true", "").format, names)]
    clone.write(".ci/parts.toml", "".join(tables))
    clone.commit()


def interrupt():
    raise KeyboardInterrupt


@pytest.mark.expensive
def test_a_failure_in_the_rotation_blocks_until_it_passes_but_age_does_not(clone, capsys):
    add_rotation(clone, "old", "never")
    clone.record.write_text('old = { commit = "0123456", minutes = 1, result = "passed" }')
    assert clone.slow() == NAMES
    assert clone.slow("--nightly", old=lambda: 1, code=1) == ["never", "old"]
    assert clone.slow(code=1) == []
    assert "old has failed at" in capsys.readouterr().out
    clone.slow("old", old=interrupt, code=130)
    assert clone.slow(code=1) == []
    clone.slow("old")
    assert clone.slow() == []


def test_a_failed_part_blocks_after_it_is_renamed(clone, capsys):
    clone.record.write_text('old = { commit = "0123456", result = "failed" }')
    assert clone.slow(code=1) == NAMES
    assert "old has failed, and is gone" in capsys.readouterr().out


def test_a_part_can_run_outside_the_virtual_environment(clone, monkeypatch):
    clone.write(".ci/parts.toml", "".join(map(TABLE.format, NAMES)) + "own_environment = true")
    seen = {}
    monkeypatch.setattr(subprocess, "call", lambda it, env, **_: seen.update({it[-1]: env}) or 0)
    assert main(clone.root, NAMES) == 0
    assert ("raft-ref-slow-" in seen["one"]["PATH"], seen["two"]) == (True, None)


@pytest.mark.expensive
def test_a_pass_of_a_later_commit_does_not_hold_for_an_earlier_one(clone):
    clone.write("one/source", "fixed")
    clone.commit()
    clone.slow()
    clone.git("checkout", clone.first)
    assert clone.slow() == NAMES


def test_a_pass_of_an_unknown_commit_does_not_hold(clone):
    clone.record.write_text('one = { commit = "0123456789ab", minutes = 1, result = "passed" }')
    assert clone.slow() == NAMES


@pytest.mark.expensive
@pytest.mark.parametrize("file", ["one/source", "untracked", ".git/HEAD"])
def test_nothing_is_recorded_without_a_clean_commit(clone, file, capsys):
    clone.write(file)
    assert clone.slow("--release", code=2) == []
    assert "the gate runs on a commit" in capsys.readouterr().err
    assert clone.slow(*NAMES) == NAMES
    assert not clone.record.exists()
    assert "passed (not recorded: no clean commit)" in capsys.readouterr().out


def test_a_part_is_unfinished_if_the_source_changes_while_it_runs(clone):
    clone.slow("one", one=lambda: (clone.write("one/source"), clone.commit()))
    assert clone.recorded() == {"one": "unfinished"}


@pytest.mark.expensive
def test_the_nights_take_the_parts_that_never_ran_and_then_the_oldest(clone):
    add_rotation(clone, "newer", "older", "never")
    line = '{} = {{ commit = "0123456", minutes = 3, result = "passed", at = "{}" }}\n'
    clone.record.write_text(line.format("newer", "2020-02") + line.format("older", "2020-01"))
    night = "--nightly", "--budget=2m"
    assert [*clone.slow(*night), *clone.slow(*night), *clone.slow(*night)] == [
        "never",
        "older",
        "newer",
    ]


def test_a_later_night_can_be_named(clone):
    add_rotation(clone, "first", "second")
    assert clone.slow("--nightly=1", "--budget=3m") == ["second"]


def test_the_list_shows_each_state_and_the_minutes_left(clone, capsys):
    add_rotation(clone, "three")
    line = '{} = {{ commit = "{}", minutes = 2.5, result = "passed" }}\n'
    head = clone.git("rev-parse", "--short=12", "HEAD")
    clone.record.write_text(line.format("one", head) + line.format("two", clone.first))
    assert clone.slow("--list") == []
    assert capsys.readouterr().out.splitlines() == [
        f"one                     done  a part [passed at {head}]",
        f"two                  2.5 min  a part [passed at {clone.first}]",
        "in all               2.5 min",
        "",
        "== in rotation",
        "three               ~3.0 min  a part [no recorded run]",
    ]


@pytest.mark.expensive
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


@pytest.mark.parametrize("table", ["[", "[one]", "[one]\nwhat = ''\nshards = 0"])
def test_a_damaged_table_of_parts_is_refused(clone, table, capsys):
    clone.write(".ci/parts.toml", table)
    assert clone.slow(code=2) == []
    assert ".ci/parts.toml is damaged: " in capsys.readouterr().err


def test_a_failure_does_not_stop_the_next_part_and_keeps_the_minutes_of_the_last_pass(
    clone, capsys
):
    clone.record.write_text('one = { commit = "0123456", minutes = 18, result = "passed" }')
    assert clone.slow(one=lambda: 1, code=1) == NAMES
    assert "FAILED: one" in capsys.readouterr().out
    assert clone.recorded("minutes")["one"] == 18


@pytest.mark.expensive
def test_a_change_defers_the_parts_beyond_the_budget_by_their_recorded_minutes(clone, capsys):
    clone.write("one/source", "new")
    clone.write("two/source", "new")
    assert clone.slow("--changed", "HEAD") == NAMES
    assert "deferred" not in capsys.readouterr().out
    clone.record.write_text('one = { commit = "0123456", minutes = 17.1, result = "passed" }')
    assert clone.slow("--changed", "HEAD") == ["two"]
    assert capsys.readouterr().out.splitlines()[-3:] == [
        "== deferred: 17.1 min beyond the budget of 20 min",
        "one                 17.1 min  [one/source]",
        "To run them: .ci/slow one",
    ]
    for budget in ("20.1m", "1h", "all"):
        assert clone.slow("--changed", "HEAD", "--budget", budget) == ["two", "one"]


@pytest.mark.expensive
@pytest.mark.parametrize(
    "change",
    [
        lambda path: path.unlink(),
        lambda path: path.chmod(0o755),
        lambda path: path.with_name("__init__.py").touch(),
        lambda path: path.rename(path.parents[1] / "moved.py"),
    ],
    ids=["deleted", "executable", "new", "moved"],
)
def test_a_change_of_no_line_selects_too(clone, change):
    change(clone.root / "one/code.py")
    assert clone.slow("--changed", "HEAD") == ["one"]


@pytest.mark.expensive
def test_the_printed_command_runs_exactly_the_deferred_shards(clone, capsys):
    clone.write(".ci/parts.toml", TABLE.format("one") + "shards = 3")
    clone.write("tests/slow/one/test_it.py")
    clone.commit()
    ran = clone.slow("--changed", clone.first, "--budget", "1m")
    ran += clone.slow(*capsys.readouterr().out.rpartition(".ci/slow ")[2].split())
    assert [step.split()[-1] for step in ran] == [
        "--shard=1/3",
        "one",
        "--shard=2/3",
        "--shard=3/3",
    ]
    assert clone.recorded() == {"one-2of3": "passed", "one-3of3": "passed"}
    assert clone.slow("one") == ran


def add_background_part(clone, command):
    """Add the part ``back``, whose command is not stubbed; and make ``one`` a benchmark."""
    back = f"[back]\nwhat = ''\ngate = true\nbackground = true\ncommands = ['{command}']\n"
    tables = TABLE.format("one") + "benchmark = true\n" + back + TABLE.format("two")
    clone.write(".ci/parts.toml", tables)
    clone.commit()
    os.mkfifo(pipe := clone.root / ".git/pipe")
    return pipe


@pytest.mark.expensive
@pytest.mark.parametrize(("code", "result"), [(0, "passed"), (1, "failed")])
def test_a_background_part_runs_beside_the_checks_and_before_the_benchmarks(
    clone, code, result, capsys
):
    pipe = add_background_part(clone, f"echo priority $(nice) | tee .git/pipe; exit {code}")
    before_benchmark = {}
    clone.slow(two=pipe.read_text, one=lambda: before_benchmark.update(clone.recorded()), code=code)
    assert before_benchmark == {"back": result, "two": "passed", "one": "unfinished"}
    assert re.search("priority (19|20)", capsys.readouterr().out)


def test_an_interruption_ends_the_background_part(clone):
    pipe, processes = add_background_part(clone, "echo $$ > .git/pipe; exec sleep 600"), []

    def interrupt_when_begun():
        processes.append(int(pipe.read_text()))
        raise KeyboardInterrupt

    clone.slow(two=interrupt_when_begun, code=130)
    assert clone.recorded() == {"back": "unfinished", "two": "unfinished"}
    assert not psutil.pid_exists(*processes)


def test_a_background_part_alone_runs_in_the_foreground(clone):
    add_background_part(clone, "false")
    assert clone.slow("back") == ["false"]
