"""``[conform]`` in ``raft-ref.toml`` builds and starts an adapter, and has defaults for flags."""

from pathlib import Path

import pytest

from model_check.building.build import adapter_variants
from model_check.building.catalogue import choose, libraries
from model_check.building.known_bugs import known_bugs_of
from model_check.cli.conform import conform_command
from spec.monitor.profiles import BUILT_IN, lock_of
from tests.support import projects
from tests.support.projects import (
    ADAPTER,
    COMMAND,
    RAFT,
    TWO_VOTES,
    VOTES_TWICE,
    project_file,
    write,
)

repository, raft_ref = projects.repository, projects.raft_ref
pytestmark = pytest.mark.usefixtures("repository")
KNOWN = '[[bug]]\nname = "twice"\nsummary = "s"\nfinding = [{violates = "VOTE-ONCE", key = "vote"}]'


def parsed(*words):
    return conform_command.make_context("conform", [*words]).params


@pytest.mark.expensive
def test_the_commands_run_in_the_files_directory(raft_ref, monkeypatch):
    write({"adapter.py": ADAPTER, "source": VOTES_TWICE, "below/run.txt": TWO_VOTES})
    write(project_file(build="cp source myraft.py", adapter=COMMAND))
    monkeypatch.chdir("below")
    code, output = raft_ref("conform", "replay", "run.txt")
    assert (code, "with ../raft-ref.toml" in output) == (1, True)
    write({"../source": RAFT})
    assert raft_ref("conform", "replay", "run.txt")[0] == 0


@pytest.mark.expensive
@pytest.mark.parametrize(
    "words", [["conform", "replay", "run.txt", "--", *COMMAND.split()], ["schedule", "run.txt"]]
)
def test_the_commands_do_not_run_for_another_subject(raft_ref, words):
    write({"adapter.py": ADAPTER, "myraft.py": RAFT, "run.txt": TWO_VOTES})
    write(project_file(build="touch ran", adapter="touch ran"))
    assert raft_ref(*words)[0] == 0
    assert not Path("ran").exists()


def test_flags_win():
    write(project_file("options = {a = true, b = 1}", adapter="x", depth="quick", seed=4))
    values = parsed("--seed", "5", "--option", "b=2")
    assert (values["depth"], values["seed"]) == ("quick", 5)
    assert values["adapter_options"] == (("a", "true"), ("b", "2"))


def test_another_implementation_gets_only_the_general_keys():
    write(project_file(library="etcd-raft", source=".", against="main", depth="quick"))
    values = parsed("--library", "raft-rs")
    assert (values["depth"], values["source"], values["against"]) == ("quick", None, None)
    assert parsed("--library", "etcd-raft", "--source", ".")["against"] == "main"
    assert parsed("--update-baseline")["against"] is None


def test_a_library_keeps_its_profile_and_network():
    write(project_file(library="kafka-raft"))
    assert (parsed()["profile"], parsed()["network"]) == (None, "once")
    write(project_file(library="kafka-raft", network="fifo", profile="etcd"))
    assert (parsed()["profile"].name, parsed()["network"]) == ("etcd", "fifo")


def test_a_profile_in_the_same_file_keeps_its_lock(monkeypatch):
    profile = BUILT_IN / "ra.toml"
    write({"raft-ref.toml": f'{profile.read_text()}\n[conform]\nadapter = "x"', "below/file": ""})
    write({"raft-ref.toml.lock": lock_of(profile).read_text()})
    monkeypatch.chdir("below")
    assert parsed()["profile"].safety_deviations


def test_a_file_above_the_repository_is_not_read():
    write({"../raft-ref.toml": '[conform]\ndepth = "quick"'})
    assert parsed()["depth"] == "standard"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ('[conform]\nadaptor = "x"', "line 2: [conform] takes no key 'adaptor'; write adapter"),
        ('[confrom]\nadapter = "x"', "line 1: the file takes no key 'confrom'; write conform"),
        ('adapter = "x"', "line 1: adapter is outside [conform]"),
        ("[conform]\nadapter = ./x", "line 2: it is not valid TOML"),
        ("[conform]\nstrict = true", "line 2: strict belongs to the profile"),
        ('[conform]\nadapter = " "', "line 2: adapter cannot be ' '"),
        ('[conform]\ndepth = "fast"', "line 2: depth: 'fast' is not one of"),
        ("[conform]\nservers = 0", "line 2: servers: 0 is not in the range"),
        ('[conform]\nlibrary = "etcd"', "line 2: library: there is no library"),
        ('[conform]\nbuild = "make"', "line 2: build needs the key adapter"),
        ('[conform]\nadapter = "x"\nlibrary = "raft-rs"', "line 3: there is both"),
        ('[conform]\nadapter = "./x"', "line 2: there is no program ./x, and no build"),
        ('[conform]\nadapter = "x"\nbuild = "false; true"', "line 3: the build `false; true` fail"),
        ('[conform]\nadapter = "x"\nknown_bugs = "k"', "line 3: there is no file k"),
    ],
)
def test_a_mistake_is_named_with_its_line(raft_ref, text, words):
    write({"raft-ref.toml": text})
    code, output = raft_ref("conform")
    assert code == 2
    assert f"raft-ref.toml, {words}" in output


@pytest.mark.expensive
def test_a_known_bug_is_replayed_by_its_name(raft_ref):
    write({"adapter.py": ADAPTER, "myraft.py": VOTES_TWICE, "bugs/twice.txt": TWO_VOTES})
    write(project_file(adapter=COMMAND, known_bugs="bugs/known.toml") | {"bugs/known.toml": KNOWN})
    code, output = raft_ref("conform", "replay", "twice")
    assert (code, "a known bug in this project" in output) == (1, True)
    write({"bugs/known.toml": KNOWN.replace("violates", "breaks")})
    code, output = raft_ref("conform")
    assert (code, "bugs/known.toml, bug 'twice'" in output) == (2, True)


@pytest.mark.expensive
@pytest.mark.parametrize("name", libraries())
def test_a_copied_adapter_is_complete(raft_ref, name):
    assert raft_ref("adapter", "new", "--library", name, "check")[0] == 0
    copy, shipped = choose("./check").library, choose(name).library
    assert (copy.directory, copy.profile) == (Path("check"), shipped.profile)
    assert known_bugs_of(copy) == known_bugs_of(shipped)
    for own, original in zip(adapter_variants(copy), adapter_variants(shipped), strict=True):
        assert {**own, "README.md": b""} == {**original, "README.md": b""}
    assert raft_ref("adapter", "new", "--library", name, "check")[0] == 2


def test_a_checkout_uses_its_copy(raft_ref):
    write({"go.mod": "module go.etcd.io/raft/v3\n", "rawnode.go": ""})
    raft_ref("adapter", "new", "--library", "etcd-raft", "check")
    assert (parsed()["library_name"], parsed()["source"]) == ("./check", Path())
    output = raft_ref("adapter", "new", "--library", "etcd-raft", "other")[1]
    assert 'set library = "./other"' in output
    assert parsed()["library_name"] == "./check"
