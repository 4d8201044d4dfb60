"""``raft-ref bench cluster`` measures everything. The tests do not depend on the speed."""

import pytest

from model_check.cli.main import run


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["--against-tlc"], "No such option '--against-tlc'"),
        (["--clients", "0"], "Invalid value for '--clients': 0 is not in the range"),
        (["--json", "/nowhere/out.json"], "cannot write /nowhere/out.json"),
    ],
)
def test_a_usage_error_is_one_line(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["bench", "cluster", *arguments]) == 2
    assert complaint in capsys.readouterr().err


def test_a_missing_etcd_is_named(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("PATH", "")
    assert run(["bench", "cluster", "--against-etcd"]) == 2
    assert "etcd is missing: install" in capsys.readouterr().err
