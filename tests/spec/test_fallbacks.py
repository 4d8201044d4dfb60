"""Built-in deviations: what each tolerates, which go together, and how a check chooses them."""

from pathlib import Path

import pytest

from raft_ref import Members
from raft_ref.features import MEMBERSHIP
from spec.monitor.fallbacks import (
    FALLBACKS,
    ViolatingRun,
    clearing,
    fallbacks_for,
    fits,
    rules_behind,
)
from spec.monitor.profiles import (
    BUILT_IN,
    DEVIATIONS,
    PAPER,
    PROFILES,
    VARIANT_FEATURES,
    Profile,
    ProfileError,
    parse_profile,
    profile_named,
)
from spec.rule_forms import Mismatch
from spec.rules.vote import vote_once
from tests.support.deviating_steps import NEAR_MISSES, STEPS, after_joint, answer, pre_vote, stays
from tests.support.observed_steps import server, step
from tests.support.targets import BARE_COMMAND, library_target

ACKS, STAYS = "acknowledges-what-is-committed", "removed-leader-stays"


def verdict(profile: Profile, name: str, taken):
    rule = DEVIATIONS[name].rule
    return profile.amended(rule, taken, rule.check(taken), frozenset())


@pytest.mark.parametrize("name", STEPS)
def test_a_deviation_tolerates_its_step_but_not_the_neighbour(name: str) -> None:
    (tolerated, forbidden), profile = STEPS[name], Profile(name, (DEVIATIONS[name],))
    assert isinstance(verdict(PAPER, name, tolerated), Mismatch)
    assert verdict(profile, name, tolerated) is None
    assert isinstance(verdict(profile, name, forbidden), Mismatch)


@pytest.mark.parametrize(
    ("bug", "name"),
    [
        *zip(
            NEAR_MISSES,
            (
                *["half-keeps-a-leader"] * 2,
                "counts-a-late-pre-vote",
                "wakes-a-successor",
                "timeout-now-has-no-term",
            ),
            strict=True,
        )
    ],
)
def test_a_bug_just_outside_a_deviation_is_allowed_by_no_other(bug: str, name: str) -> None:
    assert isinstance(verdict(Profile("all", (*FALLBACKS,)), name, NEAR_MISSES[bug]), Mismatch)


def test_a_shipped_library_gets_no_deviation_beyond_its_profile() -> None:
    assert fallbacks_for(library_target("etcd-raft").limiting_profile) == ()
    assert fallbacks_for(BARE_COMMAND.limiting_profile) == FALLBACKS
    assert DEVIATIONS[STAYS] in fallbacks_for(PROFILES["etcd"])


def test_whoever_may_roll_back_must_also_wait_before_going_forward() -> None:
    name = "rolls-back-a-joint-configuration"
    forward = after_joint(Members(frozenset({1})), term=2)
    assert verdict(PAPER, name, forward) is None
    assert "the promise of" in str(verdict(profile_named(name), name, forward))


def test_stale_leaders_may_be_ignored_only_where_pre_votes_spread_the_term() -> None:
    name, refusal = "pre-votes-spread-the-term", answer(1, granted=False)
    learns, ignores = step(server(), pre_vote(3), server(2)), stays(server(), pre_vote(3), refusal)
    assert verdict(PROFILES["ra"], name, learns) is None
    assert "the promise of" in str(verdict(PROFILES["ra"], name, ignores))


def needing(name: str, features: frozenset[str] = frozenset()) -> ViolatingRun:
    wanted = DEVIATIONS[name]
    return ViolatingRun(wanted.rule.id, lambda it: wanted in it.deviations and fits(it, features))


def chosen(*names: str, features: frozenset[str] = frozenset()) -> set[str] | None:
    profile = clearing(PAPER, FALLBACKS, [needing(each, features) for each in names])
    if profile is None:
        return None
    assert profile_named(profile.name) == profile
    return {each.id for each in profile.deviations}


ON_REQUEST = {"reads-at-the-applied-index", *(name for name in DEVIATIONS if "reported" in name)}


@pytest.mark.expensive
@pytest.mark.parametrize("name", sorted({*DEVIATIONS} - ON_REQUEST))
def test_every_built_in_deviation_is_a_fallback_and_goes_with_those_of_liveness(name: str) -> None:
    wanted = {name, STAYS, "names-an-earlier-leader"}
    assert chosen(*sorted(wanted)) == wanted


def test_a_deviation_that_assumes_something_of_clients_must_be_asked_for() -> None:
    assert chosen("reads-at-the-applied-index") is None


def test_only_the_deviations_that_are_needed_are_taken() -> None:
    assert chosen(ACKS, STAYS, features=VARIANT_FEATURES) == {ACKS, STAYS}
    both = {ACKS, "nonvoter-keeps-its-vote"}
    assert chosen(*both, features=MEMBERSHIP) == both


def test_a_deviation_comes_with_the_promises_beside_which_it_was_explored() -> None:
    profile = clearing(PAPER, FALLBACKS, [needing("vote-confirms-the-log")])
    assert profile.name == "vote-confirms-the-log+promises-of-vote-claims-a-commit"
    assert profile.promised == PROFILES["raft-rs"].promised
    assert profile.weakened == {"COMMIT-CONFIRMED"}
    with pytest.raises(ProfileError, match="not explored together"):
        profile_named("vote-confirms-the-log")


def test_a_borrowed_promise_is_checked_and_tolerates_nothing() -> None:
    name = "rolls-back-a-joint-configuration"
    profile = clearing(PAPER, FALLBACKS, [needing("chains-joint-configurations")])
    assert isinstance(verdict(profile, name, STEPS[name][0]), Mismatch)
    forward = after_joint(Members(frozenset({1})), term=2)
    assert f"the promise of {name}" in str(verdict(profile, name, forward))


def test_two_deviations_that_one_step_needs_are_taken_together() -> None:
    both = {DEVIATIONS["keeps-an-old-vote"], DEVIATIONS["keeps-an-old-vote-while-refusing"]}
    run = ViolatingRun("VOTE-REQUESTED", lambda it: both <= {*it.deviations})
    assert {*clearing(PAPER, FALLBACKS, [run]).deviations} == both


def test_nothing_is_chosen_that_was_not_explored() -> None:
    assert chosen("half-commits", "commits-what-all-hold") is None
    assert chosen("commits-what-all-hold", features=frozenset({"single_server_changes"})) is None
    assert chosen("sole-voter-commits-older-entries", features=MEMBERSHIP) is None
    assert chosen("half-commits", features=MEMBERSHIP) is None
    assert chosen("nonvoter-keeps-its-vote", features=VARIANT_FEATURES) is None


def test_an_earlier_choice_gives_way_to_one_that_goes_with_a_later() -> None:
    clears, forgets = DEVIATIONS["loser-clears-its-vote"], DEVIATIONS["loser-forgets-its-vote"]
    either = ViolatingRun(vote_once.id, lambda it: bool({clears, forgets} & {*it.deviations}))
    assert clears in clearing(PAPER, FALLBACKS, [either]).deviations
    broken_promise = ViolatingRun("VOTE-SELF", lambda it: "VOTE-SELF" not in it.promised)
    for later in (needing("empty-request-truncates"), broken_promise):
        assert forgets in clearing(PAPER, FALLBACKS, [either, later]).deviations


def test_a_bug_in_a_weakened_rule_does_not_keep_another_deviation_from_clearing_a_run() -> None:
    profile = profile_named(f"{ACKS}+{STAYS}")
    assert rules_behind("REMOVED-LEADER", profile) == {"REMOVED-LEADER"}
    promised = {"COMMIT-CONFIRMED", "COMMIT-CLAIMED"}
    assert rules_behind("REMOVED-LEADER", PROFILES["tikv"]) == {"REMOVED-LEADER", *promised}


@pytest.mark.parametrize("features", [MEMBERSHIP, VARIANT_FEATURES])
def test_a_commit_by_vote_is_tolerated_in_every_variant(features) -> None:
    assert "vote-claims-a-commit" in chosen("vote-claims-a-commit", ACKS, features=features)


def test_a_users_profile_gets_only_deviations_of_liveness(tmp_path: Path) -> None:
    path = tmp_path / "c++.toml"
    for suffix in ("", ".lock"):
        Path(f"{path}{suffix}").write_bytes((BUILT_IN / f"even-quorum.toml{suffix}").read_bytes())
    own = profile_named(str(path))
    wider = clearing(own, fallbacks_for(own), [needing(STAYS)])
    assert wider == profile_named(f"{path}+{STAYS}") != own
    assert clearing(own, fallbacks_for(own), [needing(ACKS)]) is None
    assert clearing(PAPER, fallbacks_for(PAPER), [needing(STAYS)]) is None


@pytest.mark.parametrize(
    ("included", "words"),
    [
        ('["nothing"]', "no deviation 'nothing'"),
        (f'["{ACKS}", "{ACKS}"]', "already"),
        ("1", "must"),
    ],
)
def test_wrong_inclusions_are_refused(included: str, words: str) -> None:
    with pytest.raises(ValueError, match=words):
        parse_profile("", f"includes = {included}")
