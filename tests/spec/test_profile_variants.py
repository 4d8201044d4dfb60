"""Profiles and changing members: each is used only with the variant that it was explored with."""

from dataclasses import replace

import pytest

from model_check.cli.main import run
from model_check.kernel.explore import Exploration
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.rules.deviations import ExploredProfile, scopes_for
from model_check.rules.necessity import Explored
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND
from model_check.stepped.setup import AdapterSetup
from raft_ref import HeartbeatTimeout, Log, Members, NodeState
from raft_ref.features import MEMBERSHIP
from spec.extensions.membership.rules import removed_leader, vote_stranger
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import (
    BUILT_IN,
    ON_APPLY,
    PROFILES,
    VARIANT_FEATURES,
    ProfileError,
    parse_profile,
)
from tests.support.observed_steps import LEADER, append, request_vote, server, step
from tests.support.untested import UNTESTED

SINGLE = 'membership = ["single_server_changes"]\n'
EVEN = (BUILT_IN / "even-quorum.toml").read_text("utf-8")


def dropping(rule: str) -> str:
    return f'[departure.dropped]\nrule = "{rule}"\nreason = "None."'


def among(state: NodeState, *voters: int) -> NodeState:
    return state.with_log(Log(snapshot_members=Members.all_voting(voters)))


@pytest.mark.parametrize("name", ["paper-single", "paper-joint", "etcd", "hashicorp", "ra"])
def test_a_profile_tolerates_only_its_own_way_with_non_voters(name: str) -> None:
    checker = RuleChecker(PROFILES[name], features=PROFILES[name].membership or frozenset())
    leader, voter, learner = among(server(role=LEADER), 2), among(server(), 1), among(server(), 2)
    steps = {
        "etcd": (removed_leader, step(leader, HeartbeatTimeout(), leader, append(source=1))),
        "hashicorp": (vote_stranger, step(voter, request_vote(term=2), voter)),
        "ra": (vote_stranger, step(learner, request_vote(term=2), learner)),
    }
    for owner, (rule, taken) in steps.items():
        assert (checker.check(rule, [taken]) is None) == (owner == name)


@pytest.mark.parametrize(
    ("rule", "variant"),
    [
        ("VOTE-STRANGER", None),
        ("VOTE-ONCE", frozenset()),
        ("MEMBERS-ONE", MEMBERSHIP),
        ("CAMPAIGN-APPLIED", VARIANT_FEATURES),
    ],
)
def test_the_rules_imply_a_variant(rule: str, variant: frozenset[str] | None) -> None:
    assert parse_profile("", dropping(rule)).membership == variant


@pytest.mark.parametrize(
    "value", ["[]", '"joint_consensus"', f'["{ON_APPLY}"]', '["joint_consensus", 1]']
)
def test_a_wrong_variant_is_refused(value: str) -> None:
    with pytest.raises(ValueError, match="membership must be"):
        parse_profile("", f"membership = {value}")


def test_a_lock_for_fixed_members_does_not_count_for_a_variant() -> None:
    assert parse_profile("", SINGLE + EVEN).digest != PROFILES["even-quorum"].digest


def test_a_deviation_must_be_used_among_changing_members() -> None:
    profile = parse_profile("", SINGLE + EVEN)
    fixed, *_, changing = scopes_for(profile)
    used = Explored(fixed, Exploration(reached={"half-commits": 1}), None)
    assert ExploredProfile(profile, (used,)).unused == ("half-commits",)
    assert ExploredProfile(profile, (replace(used, search=changing),)).unused == ()


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("paper-single --membership single", 0),
        ("paper-single --membership both", 2),
        ("paper-joint --membership joint --effective apply", 2),
        ("etcd --membership joint --effective apply", 0),
        ("etcd --membership joint", 0),  # its deviation was explored as part of common
        ("hashicorp --membership joint --effective apply", 2),
        ("even-quorum --membership single", 2),
    ],
)
def test_another_variant_is_refused(
    options: str, code: int, capsys: pytest.CaptureFixture[str]
) -> None:
    command = f"check --max-term 1 --servers 1 --engine reference --rules --profile {options}"
    assert run([*command.split(), UNTESTED]) == code
    assert ("is only for" in capsys.readouterr().err) == bool(code)


def test_another_variant_is_refused_as_soon_as_an_adapter_declares_it() -> None:
    adapter = Adapter(command=COMMAND, servers=3, step_timeout=60)
    space = Setup(bounds=Bounds(), rules=True)
    setup = AdapterSetup(adapter=adapter, space=space, profile=PROFILES["paper-single"])
    assert setup.declaring(["single_server_changes"]).features == {"single_server_changes"}
    with pytest.raises(ProfileError, match="is only for single_server_changes"):
        setup.declaring(["joint_consensus"])
