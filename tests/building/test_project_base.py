"""The base of a project runs the base's Raft, or is refused.

The "adapters" here only print which Raft they have got.
"""

import shutil
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path
from zipfile import ZipFile

import pytest

from model_check.building.catalogue import choose
from model_check.building.errors import TargetError
from model_check.building.loaders.library_base import choose_base, with_adapters
from model_check.building.projects import copies
from model_check.building.projects.base import built_base, choose_project_base
from model_check.building.projects.file import find_project
from tests.support import projects
from tests.support.projects import commit, git, project_file, write

repository = projects.repository
pytestmark = pytest.mark.usefixtures("repository")


def printed(command):
    done = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603
    return "" if done.returncode else done.stdout.strip()


def of_base(text="HEAD"):
    base = choose_project_base(text, find_project(Path()))
    return printed(built_base(base, printed, print).command)


def test_the_base_has_its_own_commands_and_nothing_is_written(repository):
    commit({".hidden/raft": "old"} | project_file(build="cp .hidden/raft out", adapter="cat out"))
    write({".hidden/raft": "new", "out": "new"} | project_file(adapter="echo new"))
    before = {path: path.lstat().st_mtime_ns for path in repository.rglob("*")}
    assert of_base() == "old"
    assert {path: path.lstat().st_mtime_ns for path in repository.rglob("*")} == before


@pytest.mark.expensive
@pytest.mark.parametrize("command", ["cat {}/raft", "sh run.sh", "cat link", "cat $RAFT/raft"])
def test_an_absolute_path_leads_to_the_base(repository, monkeypatch, command):
    monkeypatch.setenv("RAFT", str(repository))
    Path("link").symlink_to(repository / "raft")
    write({"raft": "old", "run.sh": f"cat {repository}/raft"})
    commit(project_file(adapter=command.format(repository)))
    write({"raft": "new"})
    assert of_base() == "old"


FINDER = """\
import importlib.machinery, sys
class Finder:
    def find_spec(name, path=None, target=None):
        return importlib.machinery.PathFinder.find_spec(name, [{!r}])
sys.meta_path.append(Finder)
"""


@pytest.mark.expensive
@pytest.mark.parametrize("way", ["path", "finder", "wheel"])
@pytest.mark.parametrize("prefix", ["", "PYTHONPATH=other "])
def test_an_installed_python_package_comes_from_the_base(repository, way, prefix):
    write({"src/myraft/__init__.py": "print('old')", "main.py": "import myraft", "setup.py": ""})
    commit(project_file(adapter=f"{prefix}.venv/bin/python main.py"))
    write({"src/myraft/__init__.py": "print('new')"})
    venv.create(".venv", symlinks=True)
    site, source = sysconfig.get_path("purelib", "venv", {"base": ".venv"}), f"{repository}/src"
    installed = {
        "path": {"a.pth": source},
        "finder": {"a.pth": "import finder", "finder.py": FINDER.format(source)},
        "wheel": {"myraft/__init__.py": "print('new')"},
    }
    write({f"{site}/{name}": text for name, text in installed[way].items()})
    assert (printed(find_project(Path()).command), of_base()) == ("new", "old")


def test_an_adapter_outside_the_repository_is_refused_before_it_is_overwritten(tmp_path):
    out = tmp_path / "out"
    commit({"raft": "old"} | project_file(build=f"cp raft {out}", adapter=f"cat {out}"))
    write({out: "new"})
    with pytest.raises(TargetError, match="starts even without the base's sources"):
        of_base()
    assert out.read_text() == "new"


@pytest.mark.parametrize("command", ["sh start", "cat link"])
def test_a_script_or_a_link_does_not_hide_an_adapter_outside(tmp_path, command):
    write({(out := tmp_path / "out"): "new", "start": f"#!/usr/bin/env bash\ncat {out}"})
    Path("link").symlink_to(out)
    commit({"raft": "old"} | project_file(build=f"cp raft {out}", adapter=command))
    with pytest.raises(TargetError, match="starts even without the base's sources"):
        of_base()
    assert out.read_text() == "new"


@pytest.mark.expensive
@pytest.mark.parametrize("pattern", ["*.jar", "lib/"])
def test_the_base_gets_ignored_jars_but_not_todays_raft(pattern):
    write({".gitignore": pattern, "src/my/Raft.java": ""})
    commit(project_file(build="cat src/my/*", adapter="ls lib"))
    Path("lib").mkdir()
    for name, member in {"json": "other/Raft.class", "mine": "my/Raft.class"}.items():
        with ZipFile(f"lib/{name}.jar", "w") as jar:
            jar.writestr(member, "")
    assert of_base() == "json.jar"


def test_a_vendored_raft_is_the_bases():
    write({".gitignore": "vendor\nout", "raft": "old"})
    commit(project_file(build="test -e out || cat vendor/* raft > out", adapter="cat out"))
    write({"vendor/json": "json ", **dict.fromkeys(["raft", "vendor/raft", "out"], "new")})
    assert of_base() == "json oldold"


def test_a_build_that_fetches_its_dependencies_gets_none_of_today():
    write({".gitignore": "vendor", "version": "1", "vendor/other": "2"})
    commit(project_file(build="mkdir -p vendor; cp version vendor", adapter="cat vendor/*"))
    assert of_base() == "1"


@pytest.mark.expensive
@pytest.mark.parametrize("python", [".venv/bin/python", ". .venv/bin/activate; python"])
def test_a_script_finds_the_virtual_environment(repository, python):
    write({"run.sh": f"{python} main.py", "main.py": "import sys; print('old', sys.prefix)"})
    commit(project_file(adapter="sh -e run.sh"))
    write({"main.py": "print('new')"})
    venv.create(".venv", symlinks=True)
    assert of_base() == f"old {repository}/.venv"


@pytest.mark.expensive
@pytest.mark.parametrize("paths", ["../json/code ../repo/raft", "$(cat check/go.mod) raft"])
def test_a_sibling_checkout_is_shared_but_no_output(paths, capsys):
    write({"../json/go.mod": "", "../json/code": "json ", "../out": "new"})
    write({"raft": "old", "check/go.mod": "../../json/code"})
    commit(project_file(build=f"cat {paths} > ../out; cp ../out .", adapter="cat out"))
    write({"raft": "new"})
    assert (of_base(), Path("../out").read_text()) == ("json old", "new")
    assert "the base uses today's ../json/code, so" in capsys.readouterr().out


@pytest.mark.expensive
@pytest.mark.parametrize("folder", ["../raft", "vendor"])
def test_a_raft_in_shared_code_is_refused(folder):
    write(
        {f"{folder}/go.mod": "", f"{folder}/code": "new", ".gitignore": "vendor", "adapter.c": ""}
    )
    commit(project_file(build=f"cat adapter.c {folder}/code > out", adapter="cat out"))
    with pytest.raises(TargetError, match="its Raft may be today's"):
        of_base()


def test_a_base_without_an_adapter_gets_no_other_file_of_today():
    commit({"src/raft": "old", "build.sh": ""})
    write({"src/raft": "new", "src/more": "new", "lib/more": "new", "adapter": "\0stale"})
    write({"check/adapter.c": "a", "check/part": "b", "build.sh": "cat */* src/raft > adapter"})
    write(project_file(build="test -e adapter || sh build.sh", adapter="cat adapter"))
    assert of_base() == "aboldold"


@pytest.mark.expensive
def test_only_a_declared_adapter_replaces_a_file_of_the_base():
    commit({"raft": "old", "adapter.c": "1"})
    write({"raft": "new", "adapter.c": "2"} | project_file(adapter="cat raft adapter.c"))
    assert of_base() == "old1"
    write(project_file(adapter="cat raft adapter.c", adapter_files=["*.c"]))
    assert of_base() == "old2"
    write(project_file(adapter="cat raft adapter.c", adapter_files=["*.h"]))
    with pytest.raises(TargetError, match="names no text file"):
        of_base()


@pytest.mark.expensive
def test_an_adapter_that_holds_the_raft_is_not_lent():
    commit({"README": ""})
    write({"adapter.py": "print('new')"} | project_file(adapter=f"{sys.executable} adapter.py"))
    with pytest.raises(TargetError, match="would bring today's Raft"):
        of_base()


def test_a_raft_that_has_moved_to_the_adapter_is_not_lent():
    commit({"raft": "a\nb\nold", "log": ""})
    Path("raft").unlink()
    write({"check/adapter.c": "", "check/core": "a\nb\nnew"})
    write(project_file(adapter="cat log check/*"))
    with pytest.raises(TargetError, match="check/core was raft in the base"):
        of_base()


@pytest.mark.expensive
def test_a_submodule_has_its_commit_of_that_time(monkeypatch):
    def commit_inside(text):
        with monkeypatch.context() as inside:
            inside.chdir("lib")
            commit({"raft": text})

    git("init", "lib")
    commit_inside("old")
    commit(project_file(adapter="cat lib/raft"))
    assert choose_project_base("HEAD", find_project(Path())).is_unchanged
    commit_inside("new")
    assert not choose_project_base("HEAD", find_project(Path())).is_unchanged
    assert of_base() == "old"


@pytest.mark.expensive
@pytest.mark.parametrize("base", ["HEAD", "../../other", "../../other/check"])
def test_a_project_below_the_root_has_the_whole_base(repository, monkeypatch, base):
    write({"raft": "old", "check/file": ""})
    monkeypatch.chdir("check")
    commit(project_file(build="cp ../raft out", adapter="cat out"))
    shutil.copytree(repository, "../../other", ignore=shutil.ignore_patterns(".git"))
    write({"../raft": "new"})
    assert of_base(base) == "old"
    assert not Path("../../other/check/out").exists()


@pytest.mark.expensive
def test_outputs_are_kept_only_for_the_same_files(tmp_path, monkeypatch):
    def unlocked(name):  # as if each build were in a process of its own
        (tmp_path / name).mkdir(exist_ok=True)
        return tmp_path / name

    monkeypatch.setattr(copies, "reserved_directory", unlocked)
    script = "mkdir -p t/deps; touch t/.cargo-lock; cat raft | tee -a t/out t/deps/lib"
    commit({"raft": "1"} | project_file(build=script, adapter="paste t/out t/deps/lib"))
    assert [of_base(), of_base()] == ["1\t1", "11\t11"]
    commit({"raft": "2"})
    assert of_base() == "2\t112"


def test_a_librarys_base_has_its_own_copy_of_the_adapter_or_todays_or_the_shipped(tmp_path):
    commit({"rawnode.go": ""})
    manifest = (choose("etcd-raft").library.directory / "library.toml").read_text()
    commit({"check/library.toml": manifest, "check/private.go": "old"})
    write({"check/private.go": "new"})

    def adapters(text):
        checked, scratch = choose("./check", Path()), tmp_path / text
        choices = with_adapters(choose_base(text, checked, scratch), checked, scratch / ".adapter")
        return [(choice.library.directory / "private.go").read_text()[:3] for choice in choices]

    assert (adapters("HEAD"), adapters("HEAD~")) == (["old"], ["new", "// "])
