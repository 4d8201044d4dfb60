"""A baseline that was written for another library is noticed."""

import pytest

from model_check.cli.baseline import BaselineOptions
from model_check.cli.main import run
from model_check.findings.baseline_file import NewEntry
from model_check.findings.signature import Signature
from tests.findings.test_keys import STORED
from tests.support.targets import BARE_COMMAND, library_target

ENTRY = Signature("VOTE-ONCE", "vote")


def options(path):
    return BaselineOptions(baseline_path=path, update_baseline=False)


@pytest.fixture
def for_raft_rs(tmp_path):
    options(path := tmp_path / "known.toml").extend(library_target("raft-rs"), [NewEntry(ENTRY)])
    return path


@pytest.mark.parametrize("library", ["etcd-raft", "hashicorp-raft"])
@pytest.mark.parametrize("more", [[], ["--update-baseline"]])
def test_another_library_refuses_the_file_before_a_build(library, more, for_raft_rs, capsys):
    before = for_raft_rs.read_text()
    assert run(["conform", f"--library={library}", f"--baseline={for_raft_rs}", *more]) == 2
    assert f"written for 'raft-rs', not for {library}" in capsys.readouterr().err
    assert for_raft_rs.read_text() == before


def test_another_version_or_a_checkout_takes_the_file(for_raft_rs, tmp_path, capsys):
    for library in library_target("raft-rs@0.6.0"), library_target("raft-rs", tmp_path):
        assert options(for_raft_rs).read(library) == (ENTRY,)
    assert capsys.readouterr().err == ""


def test_the_file_may_name_a_version(for_raft_rs):
    for_raft_rs.write_text(for_raft_rs.read_text().replace('"raft-rs"', '"raft-rs@0.6.0"'))
    assert options(for_raft_rs).read(library_target("raft-rs")) == (ENTRY,)


def test_an_own_adapter_takes_the_file_with_a_warning(for_raft_rs, capsys):
    assert options(for_raft_rs).read(BARE_COMMAND) == (ENTRY,)
    assert "written for 'raft-rs'" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("stored", "library", "warning"),
    [
        ("hashicorp-raft", "etcd-raft", "only hashicorp-raft has the condition"),
        ("hashicorp-raft", None, "only hashicorp-raft has the condition"),
        ("hashicorp-raft", "hashicorp-raft", 'add the line library = "hashicorp-raft"'),
        ("raft-rs", "etcd-raft", "does not name its library"),
        ("toy", None, None),
    ],
)
def test_a_file_of_0_4_0_is_never_refused(stored, library, warning, capsys):
    assert options(STORED / f"{stored}.toml").read(library_target(library))
    printed = capsys.readouterr().err
    assert warning in printed if warning else printed == ""
