"""The base of ``--against`` is read from Git without a write, or refused with a remedy."""

import subprocess
from pathlib import Path

import pytest

from model_check.building.catalogue import choose
from model_check.building.checkout import mirror, read_files
from model_check.building.errors import TargetError
from model_check.building.loaders.library_base import choose_base

FILES = {
    "Cargo.toml": b"[workspace]\n",
    "lib/a b.go": b"old\n",
    ".gitattributes": b"* export-ignore",
}


def git(*words):
    identity = "-c", "user.name=test", "-c", "user.email=test@example.com"
    subprocess.run(["git", *identity, *words], check=True, capture_output=True)  # noqa: S603, S607


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    mirror(FILES, tmp_path / "repo")
    monkeypatch.chdir(tmp_path / "repo")
    Path("lib/link.go").symlink_to("a b.go")
    git("init")
    git("add", ".")
    git("commit", "-m", "old")
    Path("lib/a b.go").write_text("new\n")
    git("commit", "-am", "new")


def base_of(text, source=".", library="etcd-raft"):
    return choose_base(text, choose(library, source and Path(source)), Path("../scratch"))


def times(directory):
    return {path: path.lstat().st_mtime_ns for path in Path(directory).rglob("*")}


@pytest.mark.expensive
@pytest.mark.parametrize("library", ["etcd-raft", "raft-rs"])
def test_a_revision_is_copied_and_nothing_is_written(library):
    before, copy = times("."), Path(base_of("HEAD~", "lib", library).choice.source)
    assert read_files(copy) == {"a b.go": b"old\n", "link.go": b"old\n"}
    assert (copy.parent / "Cargo.toml").exists() == (library == "raft-rs")
    assert times(".") == before


@pytest.mark.expensive
@pytest.mark.parametrize("source", ["../tree/lib", "../link"])
def test_a_folder_of_a_linked_worktree_has_the_revisions_of_that_worktree(source):
    git("worktree", "add", "--detach", "../tree", "HEAD~")
    Path("../link").symlink_to("tree/lib")
    before = times(".")
    assert read_files(Path(base_of("HEAD", source).choice.source))["a b.go"] == b"old\n"
    assert times(".") == before


@pytest.mark.parametrize("library", ["etcd-raft", "raft-rs"])
def test_a_folder_that_the_revision_lacks_is_named(library):
    git("mv", "lib", "moved")
    with pytest.raises(TargetError, match=r"has no files in .*repo/moved"):
        base_of("HEAD", "moved", library)


def test_a_branch_that_only_the_remote_has_is_suggested():
    git("branch", "stable")
    git("clone", ".", "../clone")
    with pytest.raises(TargetError, match="write origin/stable"):
        base_of("stable", "../clone")


def test_a_tag_precedes_a_release():
    git("tag", "v3.6.0")
    assert [base_of(text).choice.version for text in ("v3.6.0", "3.6")] == [None, "3.6.0"]
    assert base_of("lib").choice.source == "lib"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("text", "source", "remedy"),
    [
        *((text, ".", "run git fetch") for text in ("nothing", "--all", "^HEAD", "HEAD~..HEAD")),
        *((text, ".", "run git fetch") for text in ("HEAD~9", "HEAD:lib", "HEAD...", "0" * 40)),
        ("", ".", "is empty"),
        (".", ".", "the checkout itself"),
        ("lib", ".", "both a directory and a revision"),
        ("HEAD", None, "add --source"),
        ("HEAD", "..", "cannot be read"),
    ],
)
def test_an_unknown_base_gets_a_remedy(text, source, remedy):
    git("branch", "lib")
    with pytest.raises(TargetError, match=remedy):
        base_of(text, source)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("option", "remedy"),
    [("--depth=1", "fetch-depth: 0"), ("--filter=blob:none", "without --filter")],
)
def test_an_incomplete_clone_is_not_completed(option, remedy):
    git("config", "uploadpack.allowFilter", "true")
    git("clone", option, Path.cwd().as_uri(), "../clone")
    before = times("../clone")
    with pytest.raises(TargetError, match=remedy):
        base_of("HEAD~", "../clone")
    assert times("../clone") == before
