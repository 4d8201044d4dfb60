"""``raft-ref adapter new``, as far as it needs no compiler; see also ``tests/integration/kits``."""

import json
import re
import runpy
import sys
import textwrap
import tomllib
import unittest
from importlib import metadata
from pathlib import Path

import pytest

from model_check.adapters.skeletons import SKELETONS, skeleton_files
from model_check.building.projects.file import find_project
from model_check.building.projects.scaffold.workflow import CORE_TEST, WORKFLOW, install_source
from model_check.cli.main import run
from tests.integration.packaging.shell import attempt, succeed
from tests.support.projects import commit, fake_raft_ref, write


@pytest.fixture(autouse=True)
def checkout(tmp_path, monkeypatch):
    succeed("git init -q 'my raft'", tmp_path)
    monkeypatch.chdir(tmp_path / "my raft")
    return Path.cwd()


def new(language, *words):
    return run(["adapter", "new", "--lang", language, *words])


def contents():
    return {path: path.is_file() and path.read_bytes() for path in Path().rglob("*")}


@pytest.mark.expensive
@pytest.mark.parametrize("language", SKELETONS)
def test_each_language_gets_a_project_file(language, checkout):
    assert new(language) == 0
    table = find_project(checkout).table
    assert (table.adapter_files, table.depth) == (("raft-check",), "quick")
    assert bool(table.build) == bool(SKELETONS[language].build)
    assert ".raft-ref" not in succeed("git status --porcelain", checkout)
    assert not WORKFLOW.exists()


@pytest.mark.parametrize("language", SKELETONS)
def test_a_directory_alone_gets_the_skeleton_and_keeps_the_default_depth(language, capsys):
    assert new(language, "mine") == 0
    for name, text in skeleton_files(language).items():
        assert Path("mine", name).read_text("utf-8") == text
    assert SKELETONS[language].build in capsys.readouterr().out
    assert not Path("mine/go.mod").exists()  # a script may go on with `go mod init`
    assert find_project(Path.cwd()).table.depth is None


def test_a_directory_outside_the_checkout_has_all_files(tmp_path):
    before = contents()
    assert new("go", "--kit", "--workflow", "../mine") == 0
    assert contents() == before
    assert find_project(tmp_path / "mine").table.adapter == "./adapter"


@pytest.mark.expensive
@pytest.mark.parametrize("module", ["mine.py", "src/mine.py"])
def test_a_python_adapter_imports_the_checkout(module, checkout):
    write({module: ""})
    assert new("python", "tools/my check") == 0
    adapter = Path("tools/my check/adapter.py")
    adapter.write_text("import mine\n" + adapter.read_text())
    assert run(["adapter", "test", "--servers=1"]) == 0


@pytest.mark.expensive
@pytest.mark.parametrize(
    "name", ["raft-check/go.mod", "raft-check", "raft_ref_test.go", ".github", str(WORKFLOW)]
)
def test_nothing_is_written_if_a_file_is_in_the_way(name, checkout):
    write({"go.mod": "module a", name: "module b"})
    before = contents()
    assert new("go", "--workflow") == 2
    assert contents() == before


def test_a_profile_is_kept_and_used(checkout, capsys):
    write({"raft-ref.toml": 'name = "mine"\n'})
    before = contents()
    assert new("python") == 0
    assert before.items() < contents().items()
    assert find_project(checkout / "raft-check").table.profile == "../raft-ref.toml"
    assert "cd raft-check" in capsys.readouterr().out


def test_the_users_own_files_in_the_directory_are_kept(checkout, capsys):
    write(dict.fromkeys(["raft-ref.toml", "Makefile", ".gitignore"], "# mine"))
    before = contents()
    assert new("c", ".") == 0
    assert before.items() < contents().items()
    assert 'set build = "cc ' in capsys.readouterr().out


def test_an_existing_project_can_gain_only_a_workflow_or_a_second_adapter():
    assert new("python") == 0
    before = contents()
    assert (new("go"), new("python", "--workflow")) == (2, 0)
    assert {path for path, text in contents().items() - before.items() if text} == {WORKFLOW}
    assert new("go", "second") == 0
    assert find_project(Path("second")).table.adapter == "./adapter"


def test_the_go_module_repeats_what_go_does_not_inherit(checkout):
    manifest = """
        module "example.com/raft/v3" // the library
        go 1.14
        replace (
            a.org/fork v1.0.0 => b.org/fork v1.0.1
            a.org/local => "./third party"
        )
    """
    work = "go 1.27.1\nuse .\nuse (\n./log\n)"
    files = {"go.mod": manifest, "go.work": work, "log/go.mod": "module gopkg.in/log.v2"}
    files |= {"a.go": "//go:build ignore\npackage main", "b.go": "/* package no */ package raft"}
    write(files)
    assert new("go") == 0
    assert {*map(str.strip, Path("raft-check/go.mod").read_text().splitlines())} >= {
        "module example.com/raft/v3/raft-check",
        "go 1.27.1",
        "example.com/raft/v3 v3.0.0",
        "example.com/raft/v3 => ..",
        "gopkg.in/log.v2 v2.0.0",
        "gopkg.in/log.v2 => ../log",
        "a.org/fork v1.0.0 => b.org/fork v1.0.1",
        'a.org/local => "../third party"',
    }
    assert Path("raft_ref_test.go").read_text().startswith("package raft_test\n")


def test_the_crate_takes_the_workspaces_library_and_patches():
    patch = '[patch.crates-io]\nlog = {path = "log"}\nrand = {git = "https://example.com/r"}'
    write({"Cargo.toml": f'workspace.members = ["crates/*"]\n{patch}'})
    for name in ("cli", "raft", "raft-proto"):
        write({f"crates/{name}/Cargo.toml": f'package.name = "{name}"\n[lib]'})
    assert new("rust") == 0
    manifest = tomllib.loads(Path("raft-check/Cargo.toml").read_text())
    assert manifest["dependencies"]["raft"] == {"path": "../crates/raft"}
    patches = {"log": {"path": "../log"}, "rand": {"git": "https://example.com/r"}}
    assert manifest["patch"] == {"crates-io": patches}
    assert Path("crates/raft/tests/raft_ref.rs").exists()


@pytest.mark.parametrize(
    ("language", "files", "words"),
    [
        ("python", {}, "leave out --kit"),
        ("go", {"go.mod": "go 1.22"}, "go.mod names no module"),
        ("rust", {"Cargo.toml": "[package"}, "Cargo.toml"),
        ("rust", {"Cargo.toml": "package = 1"}, "Cargo.toml is no manifest"),
        ("rust", {"Cargo.toml": 'workspace.members = ["*"]'}, 'add "raft-check" to `exclude`'),
    ],
)
def test_bad_input_is_named(language, files, words, checkout, capsys):
    write(files)
    assert new(language, "--kit") == 2
    assert words in capsys.readouterr().err


def test_the_test_for_pytest_fails_with_the_answer(checkout, tmp_path, monkeypatch):
    assert new("python") == 0
    path = checkout / "raft-check/test_raft_ref.py"
    exec(path.read_text(), module := {"__file__": path})  # noqa: S102
    monkeypatch.setattr(sys, "executable", str(tmp_path / "python"))
    monkeypatch.setenv("PATH", "")
    with pytest.raises(pytest.fail.Exception, match="not on the PATH"):
        module["test_raft_conforms"]()
    fake_raft_ref(tmp_path, "test -f raft-ref.toml")
    module["test_raft_conforms"]()
    fake_raft_ref(tmp_path, "echo violates; exit 1")
    with pytest.raises(pytest.fail.Exception, match="violates"):
        module["test_raft_conforms"]()


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("url", "source"),
    [
        ("https://example.com/raft-ref", "git+https://example.com/raft-ref@abc"),
        ("https://me:secret@example.com:8443/r", "git+https://example.com:8443/r@abc"),
        ("ssh://git@example.com:22/r.git", "git+https://example.com/r.git@abc"),
        ("file:///home/me/raft-ref", ""),
        (None, ""),
    ],
)
def test_the_workflow_installs_the_same_commit(url, source, tmp_path, monkeypatch, capsys):
    if url:
        origin = {"url": url, "vcs_info": {"vcs": "git", "commit_id": "abc"}}
        (tmp_path / "direct_url.json").write_text(json.dumps(origin))
    monkeypatch.setattr(metadata, "distribution", lambda _: metadata.Distribution.at(tmp_path))
    assert (install_source(), new("c", "--workflow")) == (source, 0)
    assert f'RAFT_REF_SOURCE: "{source}"' in WORKFLOW.read_text()
    assert ("fill in" in capsys.readouterr().out) == (not source)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("adds_adapter", "against", "alone", "expected"),
    [(True, 2, 0, 0), (True, 2, 1, 1), (True, 1, 0, 1), (True, 0, 1, 0), (False, 2, 0, 2)],
)
def test_only_the_first_pull_request_may_go_without_a_base(
    adds_adapter, against, alone, expected, checkout, tmp_path
):
    commit({"raft.py": ""})
    assert new("python", "--workflow") == 0
    commit({})
    if not adds_adapter:
        commit({"raft.py": "pass"})
    path = fake_raft_ref(tmp_path, f'test "$2" = --against && exit {against}; exit {alone}')
    assert attempt(workflow_script(), checkout, PATH=path).returncode == expected


def workflow_script():
    (script,) = re.findall(r"(?m)^ {10}export .*\n(?: {10}.*\n)+", WORKFLOW.read_text())
    return textwrap.dedent(script)


@pytest.mark.parametrize("language", ["python", "c"])
@pytest.mark.parametrize("is_added_later", [False, True])
def test_only_a_workflow_for_python_proves(language, is_added_later):
    if is_added_later:
        assert new(language) == 0
    assert new(language, "--workflow") == 0
    for words in ("run: raft-ref prove", "raft-ref[proof]"):
        assert (words in WORKFLOW.read_text()) == (language == "python")


def test_a_workflow_for_the_asyncio_kit_does_not_prove():
    assert new("python") == 0
    write({"raft-check/adapter.py": "from raft_ref.aio import serve  # and no AdapterServer"})
    assert new("python", "--workflow") == 0
    assert "raft-ref prove" not in WORKFLOW.read_text()


@pytest.mark.expensive
def test_a_push_is_compared_with_the_commit_before_it(checkout, tmp_path):
    assert new("python", "--workflow") == 0
    commit({})
    before = succeed("git rev-parse HEAD", checkout).strip()
    commit({"raft.py": "a bug"})
    commit({"notes": ""})
    path = fake_raft_ref(tmp_path, 'echo "$@"')
    for pushed, words in (before, f"--against {before}"), ("", "--against HEAD~1"), ("0" * 40, ""):
        said = attempt(workflow_script(), checkout, PATH=path, BEFORE=pushed).stdout
        assert f"conform {words}".strip() + " --github" in said


def test_the_workflow_has_submodules_history_and_a_python_with_raft_ref():
    assert new("python", "--workflow") == 0
    needed = "submodules: recursive", "fetch-depth: 0", "setup-python", "python3 -m pip install"
    needed += "\n  merge_group:", "merge_group.base_sha }}"
    assert [words for words in needed if words not in WORKFLOW.read_text()] == []


def test_each_project_of_a_repository_gets_its_own_workflow(checkout, monkeypatch):
    for name in ("one", "two"):
        (checkout / name).mkdir()
        monkeypatch.chdir(checkout / name)
        assert new("python", "--workflow") == 0
    second = (checkout / WORKFLOW).with_stem("raft-ref-two").read_text()
    assert 'working-directory: "two"' in second
    assert "group: raft-ref-two-" in second


@pytest.mark.parametrize("crates", [["log"], ["serde-1.0.0", "serde_derive", "serde_json"]])
def test_vendored_crates_without_serde_get_the_command_that_adds_it(crates, capsys):
    sources = '[source.crates-io]\nreplace-with = "own"\n[source.own]\ndirectory = "deps"\n'
    write({".cargo/config.toml": sources} | {f"deps/{name}/Cargo.toml": "" for name in crates})
    assert new("rust") == 0
    said = " ".join(capsys.readouterr().out.split())
    assert ("cargo vendor --sync raft-check/Cargo.toml deps" in said) == (crates == ["log"])


@pytest.fixture
def core(monkeypatch):
    monkeypatch.setattr(sys, "path", [*sys.path])
    write({"own_step.py": "from raft_ref import step as my_step"})
    return "own_step:my_step"


@pytest.mark.parametrize("name", ["own_step:my_step", "own_step.py:my_step"])
def test_a_core_gets_a_stateful_test_and_later_a_workflow(name, core):
    assert run(["adapter", "new", "--core", name]) == 0
    assert issubclass(runpy.run_path(CORE_TEST)["TestCore"], unittest.TestCase)
    assert (Path("raft-ref.toml").exists(), Path(".github").exists()) == (False, False)

    assert run(["adapter", "new", "--core", name, "--workflow"]) == 0
    text = WORKFLOW.with_stem("raft-ref-core").read_text()
    commands = f"raft-ref check --core {name}", f"pytest {CORE_TEST}", f"prove core --core {name}"
    assert [each for each in commands if each not in text] == []


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("own_step:absent", "has no function 'absent'"),
        ("own_step", "MODULE:FUNCTION"),
        ("own_step:my_step --lang go", "does not go with --core"),
        ("own_step:my_step --workflow", CORE_TEST),
    ],
)
def test_nothing_is_written_for_a_wrong_core_or_over_another_test(words, said, core, capsys):
    write({CORE_TEST: "# of another core"})
    assert run(["adapter", "new", "--core", *words.split()]) == 2
    assert said in capsys.readouterr().err
    assert (Path(CORE_TEST).read_text(), Path(".github").exists()) == ("# of another core", False)


@pytest.mark.parametrize(
    "words",
    [
        *(f"--lang {language}" for language in SKELETONS),
        "--lang go --threads",
        "--lang rust --no-kit",
        "--lang c mine",
        "--program",
        "--program --workflow",
        "--library etcd-raft",
        "--core own_step:my_step",
        "--core own_step:my_step --workflow",
    ],
)
def test_every_kind_of_project_points_to_the_guide(words, core, capsys):
    write({"go.mod": "module go.etcd.io/raft/v3"})
    assert run(["adapter", "new", *words.split()]) == 0
    assert "raft-ref adapter guide" in capsys.readouterr().out
    main = Path(CORE_TEST if core in words else "raft-ref.toml")
    for path in (main, *WORKFLOW.parent.glob("*")):
        assert path.read_text().startswith("# `raft-ref adapter guide`")


@pytest.mark.parametrize(
    ("words", "name"), [("--program", "class Program"), ("--lang python", "class AsyncioServer")]
)
def test_the_file_with_the_api_is_named(words, name, capsys):
    assert run(["adapter", "new", *words.split()]) == 0
    (path,) = re.findall(r"API +(.+)", capsys.readouterr().out)
    assert name in Path(path).read_text("utf-8")


def is_part(part, whole):
    if isinstance(part, dict):
        return all(is_part(value, whole[key]) for key, value in part.items())
    if isinstance(part, list):
        return len(part) == len(whole) and all(map(is_part, part, whole, strict=True))
    return part == whole


@pytest.mark.expensive
def test_the_guide_shows_a_real_report(capsys):
    assert run(["adapter", "guide"]) == 0
    (shown,) = re.findall(r"(?s)```json\n(.*?)```", capsys.readouterr().out)
    check = "conform play --schedules mutants --option bug=votes-twice --workers 1 --json - --"
    assert run([*check.split(), sys.executable, "-m", "model_check", "toy"]) == 1
    assert is_part(json.loads(shown), json.loads(capsys.readouterr().out)["answer"])
