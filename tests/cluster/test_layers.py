"""The contract of import-linter that keeps effects out of the core."""

import tomllib

from tests.support.paths import ROOT


def test_the_contract_covers_every_module_of_the_core() -> None:
    contracts = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]
    (contract,) = (
        each
        for each in contracts["contracts"]
        if each["name"] == "The core has no clock, network, disk or randomness"
    )
    modules = {f"raft_ref.{path.stem}" for path in (ROOT / "raft_ref").glob("*.py")}
    modules.add("raft_ref.extensions")
    beside_the_core = {"raft_ref.__init__", "raft_ref.adapter"}  # an adapter reads and writes lines
    assert set(contract["source_modules"]) == modules - beside_the_core
    assert {"asyncio", "socket", "time", "raft_ref.cluster"} <= set(contract["forbidden_modules"])
