"""A project with ``threads = true``, as far as it needs no compiler."""

import tomllib
from pathlib import Path

import pytest

from model_check.building.errors import TargetError
from model_check.building.projects.file import WORLD, find_project
from model_check.building.projects.scaffold.gopath import import_path
from model_check.building.projects.threads import _main_files
from model_check.cli.main import run
from tests.support.projects import git, write

KEYS = 'build = "make"\nadapter = "check/adapter -v"\nthreads = true\n'


@pytest.fixture(autouse=True)
def checkout(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    git("init")
    return Path.cwd()


def project_with(keys):
    write({"raft-ref.toml": f"[conform]\n{keys}"})
    return find_project(Path.cwd())


@pytest.mark.expensive
def test_adapter_new_keeps_the_behaviour_of_an_older_module(checkout):
    write({"go.mod": "module example.com/mine\n\ngo 1.19\n"})
    assert run(["adapter", "new", "--lang", "go", "--threads"]) == 0
    assert tomllib.loads(Path("raft-ref.toml").read_text())["conform"]["threads"] is True
    assert "godebug default=go1.19\n" in Path("raft-check/go.mod").read_text()
    assert [path.name for path in Path(".raft-ref/kit").iterdir()] == ["goroutines"]
    assert Path(".raft-ref/kit/goroutines/world/main.go").is_file()


@pytest.mark.parametrize(
    ("remote", "imported", "module"),
    [
        ("git@example.com:me/raft.git", "fmt", "example.com/me/raft"),
        ("https://example.com/me/raft", "example.com/other/log", "example.com/me/raft"),
        ("https://example.com/fork/raft", "example.com/me/raft/log", "example.com/me/raft"),
        ("", "mine/log", "mine"),
        ("", "log/syslog", None),
    ],
)
def test_sources_from_before_modules_have_an_import_path(checkout, remote, imported, module):
    if remote:
        git("remote", "add", "origin", remote)
    source = f'package raft\n\nimport (\n\tx "{imported}"\n)\n'
    write({"a.go": source, "log/a.go": "package log\n", "syslog/a.go": "package syslog\n"})
    assert import_path(checkout) == (module or checkout.name)


@pytest.mark.expensive
def test_adapter_new_finds_the_only_module_below():
    write({"src/go.mod": "module mine\n\ngo 1.15\n", "src/a.go": "package a\n"})
    assert run(["adapter", "new", "--lang", "go", "--threads"]) == 0
    assert "mine => ../src\n" in Path("raft-check/go.mod").read_text()
    assert not Path("go.mod").exists()


@pytest.mark.parametrize("words", ["--lang rust", "--lang go --no-kit", "--library etcd-raft"])
def test_threads_need_go_and_its_kit(words, capsys):
    assert run(["adapter", "new", "--threads", *words.split()]) == 2
    assert "--threads needs --lang go" in capsys.readouterr().err
    assert not Path("raft-check").exists()


def test_the_world_starts_the_adapter_by_its_absolute_path(checkout):
    world, adapter = str(checkout / WORLD), str(checkout / "check/adapter")
    assert project_with(KEYS).command[-4:] == (world, "--", adapter, "-v")


@pytest.mark.parametrize(
    ("keys", "error"),
    [
        ('adapter = "./a"\nthreads = true', "line 3: raft-ref must build an adapter with threads"),
        ('build = "make"\nadapter = "cd a && ./a"\nthreads = true', "line 3: .* by a shell"),
        (f'{KEYS}language = "python"', "line 4: threads is for a Raft in Go"),
        ('adapter = "./a"\nmain_files = ["*.go"]', "line 3: main_files needs threads = true"),
        ('adapter = "./a"\nrolling_upgrades = true', "line 3: rolling_upgrades needs threads = "),
        (f'{KEYS}rolling_upgrades = "yes"', "rolling_upgrades cannot be 'yes'.* such as true"),
        ('adapter = "./a"\nthreads = "yes"', "line 3: threads cannot be 'yes'"),
    ],
)
def test_keys_that_do_not_fit_are_refused_by_line(keys, error):
    with pytest.raises(TargetError, match=error):
        project_with(keys)


def test_main_files_keep_their_names_and_lines_and_lose_their_tests(checkout):
    source = "//go:build linux\n\n// Package raft is a package.\npackage raft\n"
    write({"go.mod": "module m\n\ngo 1.20\n", "raft/a.go": source, "raft/a_test.go": ""})
    project = project_with(f'{KEYS}main_files = ["raft/*.go"]')
    ((name, copy),) = _main_files(project, checkout / "check")
    assert name == checkout / "check/a.go"
    expected = "//go:build go1.21 && (linux)\n\n// Package raft is a package.\npackage main\n"
    assert copy.read_text() == expected


@pytest.mark.parametrize(
    ("patterns", "error"),
    [
        ('"b/*.go"', r"b/\*.go names no file"),
        ('"a/adapter.go"', "check/adapter.go and a/adapter.go would have the same name"),
        ('"a/x.go", "c/*"', "a/x.go and c/x.go would have the same name"),
    ],
)
def test_main_files_that_are_missing_or_collide_are_refused(checkout, patterns, error):
    write(dict.fromkeys(["a/adapter.go", "check/adapter.go", "a/x.go", "c/x.go"], "package a\n"))
    with pytest.raises(TargetError, match=error):
        [*_main_files(project_with(f"{KEYS}main_files = [{patterns}]"), checkout / "check")]
