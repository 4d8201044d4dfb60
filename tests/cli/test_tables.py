"""Tables: whatever the width, every value is there to be read."""

import re
from collections.abc import Callable
from io import StringIO
from itertools import zip_longest
from pathlib import Path

import pytest
from rich.console import Console

from model_check.bench.cluster import TIMES, ClusterMeasurement
from model_check.bench.cluster_text import cluster_table
from model_check.bench.engines import Comparison, Measurement
from model_check.bench.text import engines_table, tlc_table
from model_check.cli.main import run
from model_check.cluster.status import COLUMNS, table_of
from model_check.kernel.explore import Exploration
from model_check.mutants.answer import catalogue_table
from model_check.output.answer import Table
from model_check.output.tables import table_lines
from model_check.raft.mutants import MUTANTS
from model_check.rules.answer import necessity_table, sufficiency_table
from model_check.rules.necessity import SUFFICIENT, Explored, RuleRun
from model_check.rules.tables import profiles_table, rules_table
from raft_ref.cluster.io.local_cluster import LocalCluster
from spec.rules import RULES
from tests.support.sizes import each_value_once


def solid(text: str) -> str:
    """``text`` without spaces, which a table may have elsewhere."""
    return "".join(text.split())


def shown(table: Table, width: int, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    monkeypatch.setenv("COLUMNS", str(width))
    return table_lines(table._replace(title=""))


def require_all(table: Table, lines: list[str]) -> None:
    """All values of ``table`` are in their columns of ``lines``."""
    rows = [line[1:-1] for line in lines if line.startswith(("│", "┃"))]
    columns = zip(*(re.split("[│┃]", row) for row in rows), strict=True)
    values = zip_longest(table.header, *table.rows, fillvalue="")
    assert [solid("".join(cells)) for cells in columns] == [solid("".join(it)) for it in values]


def strange() -> Table:
    rows = [
        ("a-very-long-identifier-of-fifty-characters-in-a-word", "some words " * 20, "1"),
        ("b", "[1:v1] :x: [red]", "2,000,000,000"),
        ("a short row",),
    ]
    return Table(("id", "many words", ""), rows)


EXPLORED = Explored(SUFFICIENT[0], Exploration(states=123_456_789, depth=30, seconds=1234.5), None)
MEASURED = Measurement(
    configuration="1 term, 1 entry, 2 values, restarts",
    engine="compiled",
    workers=2,
    symmetry=True,
    eager=True,
    forget=True,
    complete=True,
    states=123_456_789,
    orbits=12_345_678,
    transitions=9_123_456_789,
    depth=30,
    seconds=1234.5,
    state_bytes=99_999_999,
    core_calls=1000,
    speedup=12345.6,
    reduction=123.4,
    progress=(),
    states_per_second=100_006,
    transitions_per_second=7_390_407,
    bytes_per_state=8.1,
)
CLUSTER = ClusterMeasurement(
    clients=1000,
    seconds=10,
    operations=123_456,
    operations_per_second=12_346,
    latency_seconds={"p50": 0.0012, "p90": 0.0345, "p99": 1.2345},
    saves=1000,
    shares=dict.fromkeys(TIMES, 0.123),
)
TABLES: dict[str, Callable[[], Table]] = {
    "strange": strange,
    "mutants list": lambda: catalogue_table(MUTANTS.values()),
    "some mutants": lambda: catalogue_table([*MUTANTS.values()][::10]),
    "rules": lambda: rules_table(list(RULES)),
    "rules profiles": profiles_table,
    "rules sufficient": lambda: sufficiency_table([EXPLORED]),
    "rules necessary": lambda: necessity_table([RuleRun(each, (EXPLORED,)) for each in RULES]),
    "bench": lambda: engines_table([MEASURED]),
    "bench --against-tlc": lambda: tlc_table(
        [
            Comparison(
                configuration="1 term, 1 entry, 2 values, restarts",
                states=123_456_789,
                transitions=9_123_456_789,
                tlc_seconds=1234.5,
                seconds=1.2,
                ratio=1028.75,
            )
        ]
    ),
    "bench cluster": lambda: cluster_table([CLUSTER]),
}


@pytest.mark.expensive
@pytest.mark.parametrize("width", [160, 80, 40, 20])
@pytest.mark.parametrize("name", [each for each in TABLES if each != "mutants list"])
@each_value_once
def test_every_value_is_there_whatever_the_width(
    name: str, width: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    table = TABLES[name]()
    lines = shown(table, width, monkeypatch)
    assert max(map(len, lines)) <= max(width, 12 * len(table.header))
    assert not any("…" in line for line in lines)
    require_all(table, lines)


def test_every_value_of_a_cluster_is_there(tmp_path: Path) -> None:
    info = dict.fromkeys(COLUMNS.values(), "1,234")
    cluster = LocalCluster(tmp_path, 3)
    table = table_of(cluster, {1: info, 2: None, 3: info})
    printed = StringIO()
    Console(file=printed, width=80).print(table)
    text = printed.getvalue()
    assert "…" not in text
    for member in cluster.members.values():
        assert str(member.settings.client.port) in text
    assert text.count("1,234") == 2 * len(COLUMNS)


@pytest.mark.expensive
@pytest.mark.parametrize("width", [80, 60])
@pytest.mark.parametrize(
    "arguments",
    [["rules", "profiles"], ["mutants", "list"], ["check", "--mutant", "vote-not-persisted"]],
    ids=" ".join,
)
@each_value_once
def test_a_command_shows_them_so(
    arguments: list[str],
    width: int,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setenv("COLUMNS", str(width))
    assert run(arguments) == (arguments[0] == "check")
    lines = capsys.readouterr().out.splitlines()
    if arguments[0] == "check":  # the summary is lines, of any length
        lines = [line for line in lines if line.startswith(("│", "┃"))]
        assert "voted_for:none→S1" in solid("".join(lines))
        assert not any("…" in line for line in lines)
    else:
        require_all(TABLES[" ".join(arguments)](), lines)
    assert max(map(len, lines)) <= width
