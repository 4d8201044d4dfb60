"""The build of a copy changes nothing of the user's, and no build outlives raft-ref."""

import os
import shutil
import signal
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path

import pytest

from model_check.building.checkout import TreeFile
from model_check.building.errors import TargetError, WriteDenied
from model_check.building.projects.file import ConformTable, Project
from model_check.building.projects.installs import refuse_installs
from model_check.cli.main import run
from raft_ref.support import landlock
from tests.building.test_project_base import of_base
from tests.support import projects
from tests.support.projects import commit, project_file, write

repository, raft_ref = projects.repository, projects.raft_ref
pytestmark = pytest.mark.usefixtures("repository")
needs_landlock = pytest.mark.skipif(landlock.version() < 3, reason="needs Linux 6.2 with Landlock")


@pytest.fixture
def installed(tmp_path, monkeypatch):
    """The user's program, in a home directory of the test's own."""
    for name in "XDG_CACHE_HOME", "MAVEN_OPTS":
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    write({(program := tmp_path / "home/bin/kv"): "new"})
    yield program
    assert ([*program.parent.iterdir()], program.read_text()) == ([program], "new")


@pytest.fixture
def without_landlock(monkeypatch):
    monkeypatch.setattr(landlock, "version", lambda: 0)


def commit_build(script, **files):
    commit(
        {"raft": "old", "b": script, **files} | project_file(build="sh -e b", adapter="cat raft")
    )


@needs_landlock
@pytest.mark.parametrize(
    "script",
    [
        "cp raft ~/bin/kv",
        "cp raft ~/bin/other",
        "rm -rf ~/bin",
        "mv ~/bin/kv .",
        "ln -s ~/bin/kv link; cat raft > link",
        "XDG_CACHE_HOME=~ sh -c ': > ~/bin/kv'",
    ],
)
def test_a_write_outside_the_copy_is_stopped(installed, monkeypatch, script):
    monkeypatch.setenv("CCACHE_DIR", os.environ["HOME"])  # which is more than a cache
    commit_build(script)
    denial = r"raft-ref.toml, line 2: the build `sh -e b` was stopped from writing outside .*denied"
    with pytest.raises(WriteDenied, match=denial):
        of_base()
    installed.write_text("new")  # this process is not confined


@needs_landlock
def test_a_stopped_build_gives_exit_code_3(installed, raft_ref):
    commit_build("cp raft ~/bin/kv")
    write({"b": ""})
    code, output = raft_ref("conform", "--against", "HEAD")
    assert (code, str(installed) in output) == (3, True), output


@pytest.mark.usefixtures("installed")
def test_caches_and_temporary_files_stay_writable(tmp_path):
    write({tmp_path / "home/.cache/old": ""})
    commit_build("mkdir a; mv $(mktemp) a; echo > /dev/null > /dev/stderr; touch ~/.cache/new")
    assert of_base() == "old"
    assert (tmp_path / "home/.cache/new").exists()


@needs_landlock
def test_an_adapter_that_builds_is_confined(installed, monkeypatch):
    monkeypatch.setattr("model_check.building.confinement._shared_temporary", tuple)
    commit({"raft": "old"} | project_file(adapter="cp raft ~/bin/kv; cat raft"))
    assert of_base() == "old"


@pytest.mark.usefixtures("without_landlock")
def test_mavens_downloads_are_shared_and_its_installs_are_not(installed, tmp_path):
    shared = tmp_path / "home/.m2/repository"
    write({shared / "org/me/raft/1/jar": "new", shared / "org/me/other/1/jar": "a dependency"})
    pom = '<project xmlns="x"><groupId>org.me</groupId><artifactId>raft</artifactId></project>'
    script = 'cd "${MAVEN_OPTS#*=}/org/me"; cat other/1/jar; mkdir -p raft/1; echo > raft/1/jar'
    commit_build(script, **{"pom.xml": pom})
    assert of_base() == "old"
    assert (shared / "org/me/raft/1/jar").read_text() == "new"


@pytest.mark.expensive
@pytest.mark.skipif(not shutil.which("go"), reason="needs go")
def test_go_installs_into_the_copy(tmp_path, monkeypatch):
    monkeypatch.setenv("GOBIN", str(tmp_path / "bin"))
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{os.environ['PATH']}")
    source = 'package main\nfunc main() { println("old") }\n'
    write({"go.mod": "module example.test/kv\n", "main.go": source, tmp_path / "bin/kv": "new"})
    commit(project_file(build="go install .", adapter="kv 2>&1"))
    assert (of_base(), (tmp_path / "bin/kv").read_text()) == ("old", "new")


@pytest.mark.usefixtures("without_landlock")
@pytest.mark.parametrize(
    ("build", "is_refused"),
    [
        ("make && make install", True),
        ("make install PREFIX=$HOME/.local", True),
        ("go build -o ~/bin/kv .", True),
        ('cp kv "$HOME/bin" && echo done', True),
        ("install -m 755 kv /usr/local/bin\necho done", True),
        ("cargo install --path . --root ~/.local", True),
        ("make install PREFIX=$PWD/out", False),
        ("./ci/all.sh", True),
        ("sh -e ci/all.sh", True),
        ("sh own.sh > /dev/null && cp kv ROOT/bin && touch ~/.cache/kv", False),
        ("cp ~/lib/raft.jar lib", False),
        ("go install ./... && cargo install --path . && pip install .", False),
        ("cc -I /usr/include -o adapter adapter.c /usr/lib/libraft.a", False),
    ],
)
def test_without_landlock_a_plain_install_is_refused(repository, build, is_refused):
    table = ConformTable(build=build.replace("ROOT", str(repository)), adapter="kv")
    project = Project(repository / "raft-ref.toml", table)
    tree = {"ci/all.sh": TreeFile(b"cp kv /opt/kv\n"), "own.sh": TreeFile(b"# make install\n")}
    with pytest.raises(TargetError, match="would replace") if is_refused else nullcontext():
        refuse_installs(project, tree)


def test_a_build_of_several_lines_prints_no_command_for_a_ci_runner(capsys):
    write(project_file(build="true\n::error::mine", adapter="cat"))
    assert run(["adapter", "test"]) == 2
    assert "::error::mine" not in "".join(capsys.readouterr()).replace(r"\x3a:error", "")


@pytest.mark.expensive
def test_an_accent_reaches_the_build_in_any_locale():
    write(project_file(build="echo é > out; false", adapter="cat é"))
    locale = {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONCOERCECLOCALE": "0"}
    command = sys.executable, "-m", "model_check", "adapter", "test"
    done = subprocess.run(command, env=os.environ | locale, capture_output=True)  # noqa: S603
    assert (done.returncode, Path("out").read_bytes()) == (2, "é\n".encode())


@pytest.mark.expensive
def test_a_hangup_ends_the_build():
    os.mkfifo("alive")
    write(project_file(build="exec sleep 600 > alive", adapter="cat"))
    command = sys.executable, "-m", "model_check", "adapter", "test"
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)  # the tests may run under nohup
    process = subprocess.Popen(command)  # noqa: S603
    signal.signal(signal.SIGHUP, before)
    with process, open("alive") as alive:
        process.send_signal(signal.SIGHUP)
        assert alive.read() == ""  # it ends once the build has
    assert process.returncode == -signal.SIGHUP
