"""`assert_conforms` and the hypothesis machine on a class: the tutorial's, with small changes."""

import re
import shlex
import sys
from contextlib import closing
from subprocess import CompletedProcess

import pytest

from model_check import adapter_machine
from model_check.cli.main import run as command_line
from model_check.output.details import SCRIPT
from model_check.stepped.protocol.cluster import Adapter, OptionsRefused
from model_check.stepped.self_test.fixed_size import undeclared_size
from model_check.support.caller import COMMAND_LINE, KEYWORDS
from raft_ref.adapter import AdapterServer
from raft_ref.entry.checker import Session
from raft_ref.testing import assert_conforms
from raft_ref.testing.classes import class_command
from tests.support.answers import details_in, flat, replay_in
from tests.support.machines import run

CRASHING = """
def restart(self):
    assert self.node.term == 0
    return []
MyRaft.restart = restart
MyRaft.step_notes = lambda self: [f"I am a {self.node.role}"]
"""
THRIFTY = """
Node.peers = property(lambda node: [each for each in range(1, 8) if each != node.id][:2])
"""
UNDECLARED = "MyRaft.fixed_servers = None\n"


def adapter_of(server, servers=3):
    return Adapter(command=class_command(server), servers=servers, step_timeout=600)


def init_of(adapter):
    with closing(adapter.start()) as cluster:
        return cluster.init


@pytest.fixture
def conform_in_process(monkeypatch, capsys):
    """The checker runs in this process, which saves its imports. Adapters keep their processes."""

    def run_command(*words, environment=None):
        return CompletedProcess(words, command_line([*words]), *capsys.readouterr())

    monkeypatch.setattr("raft_ref.testing.conformance.run_command", run_command)
    monkeypatch.setattr("model_check.stateful.failure.run_command", run_command)


@pytest.mark.expensive
def test_a_crash_has_its_line_in_the_failure_the_details_and_the_replay(
    project, capsys, monkeypatch, tmp_path
):
    monkeypatch.setattr(Session, "root", str(tmp_path))
    server = project(CRASHING).MyRaft
    line = server.restart.__code__.co_firstlineno + 1
    with pytest.raises(AssertionError, match=f"CRASH: at test_raft.py:{line}: Assert") as caught:
        assert_conforms(server, step_timeout=600)
    text = str(caught.value)
    assert re.findall(r'File "(.*)", line (\d+)', text) == [("test_raft.py", str(line))]
    assert "in step 1 I am a candidate" in flat(text)
    assert f"test_raft.py:{line}" in details_in(text)
    assert command_line(replay_in(text)) == 1
    assert f"{line} in restart: assert self.node.term == 0" in flat(capsys.readouterr().out)
    (kept,) = (tmp_path / "raft-ref-findings").iterdir()
    names = {".gitignore", ".sha256sums", "1.txt", "details.txt", SCRIPT}
    assert {path.name for path in kept.iterdir()} == names
    assert str(tmp_path) not in (kept / SCRIPT).read_text()  # it works in another checkout


@pytest.mark.expensive
def test_progress_is_shown_as_it_comes_and_is_not_in_the_failure(project, monkeypatch):
    script = "import sys; print('inconclusive'); print('1 of 9', file=sys.stderr); sys.exit(4)"
    monkeypatch.setattr("raft_ref.entry.checker.command", lambda: (sys.executable, "-c", script))
    monkeypatch.setattr(Session, "show_progress", (shown := []).append)
    with pytest.raises(AssertionError, match=r"^inconclusive$"):
        assert_conforms(project().MyRaft)
    assert shown == ["1 of 9"]


@pytest.mark.expensive
def test_the_advice_names_keywords_instead_of_options(project):
    assert KEYWORDS.keys() == COMMAND_LINE.keys()
    with pytest.raises(AssertionError, match=r"(raise|larger)\s+budget") as caught:
        assert_conforms(project().MyRaft, budget=0.01)
    assert "--" not in str(caught.value)


@pytest.mark.expensive
@pytest.mark.usefixtures("conform_in_process")
def test_hypothesis_reports_the_tutorials_bug_without_shrinking(project):
    failures = []

    class Counting(adapter_machine(project(is_broken=True).MyRaft, step_timeout=600)):
        def teardown(self):
            failures.append(self.cluster.run.violated)
            super().teardown()

    with pytest.raises(AssertionError, match=r"VOTE-UP-TO-DATE after \d steps") as caught:
        run(Counting, shrinks=True)
    assert len([*filter(None, failures)]) == 1
    assert re.search(r"look at: raft.py:\d+ in request_vote", str(caught.value))
    assert shlex.split(str(caught.value).splitlines()[-1])[1:4] == ["raft-ref", "conform", "replay"]


@pytest.mark.expensive
@pytest.mark.usefixtures("conform_in_process")
def test_an_undeclared_size_is_inconclusive(project):
    server, told = project(UNDECLARED).MyRaft, "^inconclusive: the Raft has 3 servers built in"
    with pytest.raises(AssertionError, match=told):
        assert_conforms(server, step_timeout=600)
    with pytest.raises(AssertionError, match=told):
        adapter_machine(server, step_timeout=600)().start(5, 0, 1, ())


@pytest.mark.expensive
def test_asking_few_peers_at_a_time_is_no_fixed_size(project):
    adapter = adapter_of(project(UNDECLARED + THRIFTY).MyRaft)
    assert undeclared_size(adapter, init_of(adapter)) is None


def test_another_size_than_the_declared_is_refused(project):
    with pytest.raises(OptionsRefused, match="fixed_servers is 3, not 5: give --servers 3"):
        init_of(adapter_of(project().MyRaft, servers=5))


@pytest.mark.expensive
def test_a_class_of_a_function_needs_a_name_in_its_module(project):
    module = project(
        "def make():\n  class Made(MyRaft): pass\n  return Made\nprint(Named := make())"
    )
    assert init_of(adapter_of(module.Named)).name == "Named"
    with pytest.raises(ValueError, match=r"make.<locals>.Made .* at the top level"):
        assert_conforms(module.make())


@pytest.mark.expensive
def test_a_patch_is_not_ignored_in_silence(project, monkeypatch):
    server = project().MyRaft
    monkeypatch.setattr(sys.modules["raft"], "MAJORITY", 1)
    with pytest.raises(ValueError, match=r"raft\.MAJORITY was changed"):
        class_command(server)
    monkeypatch.setattr(sys.modules["raft"], "is_up_to_date", lambda *_: True)
    with pytest.raises(ValueError, match=r"raft\.is_up_to_date was changed"):
        assert_conforms(server)


@pytest.mark.expensive
def test_the_command_has_the_tests_variables_but_no_secret(project, monkeypatch):
    server = project("import os\nSTYLE = os.getenv('MY_STYLE') or os.getenv('MY_TOKEN')").MyRaft
    for name in ("MY_STYLE", "MY_TOKEN", "MY_OTHER"):
        monkeypatch.setenv(name, "x")
    assert [word for word in class_command(server) if word.startswith("MY_")] == ["MY_STYLE=x"]


@pytest.mark.expensive
def test_a_call_during_the_import_does_not_start_itself_for_ever(project):
    with pytest.raises(ValueError, match="call assert_conforms in a test"):
        project("assert_conforms(MyRaft)")


@pytest.mark.parametrize(
    ("server", "text"), [("./adapter", "give a subclass"), (AdapterServer, "must define deliver")]
)
def test_a_wrong_class_is_told(server, text):
    with pytest.raises(TypeError, match=text):
        assert_conforms(server)


@pytest.mark.expensive
def test_a_check_takes_the_declared_size(project, tmp_path):
    five = "import raft\nraft.SERVERS, raft.MAJORITY, MyRaft.fixed_servers = range(1, 6), 3, 5\n"
    command = class_command(project(CRASHING + five).MyRaft)
    flags = "conform", "--depth", "quick", "--stop-at-first", "--step-timeout", "600"
    assert command_line([*flags, "--save-schedule", "run.txt", "--", *command]) == 1
    assert "servers 5\n" in (tmp_path / "run.txt").read_text()
