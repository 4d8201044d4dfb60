"""Settings that are drawn for each run, shortened, saved and printed."""

import json
import pickle
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from model_check.cli.main import run as raft_ref
from model_check.findings.settings import settings_phrase
from model_check.plan.adapter.results import search_finding
from model_check.plan.adapter.subject import adapter_subject
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened_within
from model_check.simulator.stabilize import stabilize, take_moves
from model_check.stepped.protocol.observed import settings_of
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.schedule import write_schedule
from model_check.stepped.protocol.settings import SettingPart, check_settings
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.self_test.checks import self_test
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.caching import CachingServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import schedule_of
from model_check.support.deadline import Deadline
from raft_ref import ClientRequest, ElectionTimeout, HeartbeatTimeout
from raft_ref.adapter import _AdapterHost
from tests.peers.reference.adapter import ReferenceServer
from tests.support.conversations import setup_of

pytestmark = pytest.mark.usefixtures("conversations")

BUGGY = "settings bug=vote-not-recorded"
UNUSUAL = {"fast": "false,true,true", "pre_vote": "true", "sticky": "true", "disk": "async"}
TIMEOUT = ElectionTimeout()


def configured(servers, **options):
    return servers.with_settings(
        [
            replace(setting, values=(*options[setting.option].split(",") * 3,)[:3])
            for setting in servers.settings
            if setting.option in options
        ]
    )


def after(run, *events):
    """The events occur at S1, and then all messages arrive."""
    run = run.resume()
    for event in events:
        take_moves(run, run.moves_for(1, event), limit=1)
    stabilize(run, run.nodes, limit=100)
    return run


def phrase(servers_or_run):
    return settings_phrase(settings_of(servers_or_run.initial))


def draws(words, count):
    chance = Random(0)  # noqa: S311 - no secret
    with closing(AdapterServers(setup_of(words))) as servers:
        return [servers.drawn(chance) for _ in range(count)]


# --- drawing -----------------------------------------------------------------------------------


@pytest.mark.expensive
def test_one_process_has_the_defaults_a_preset_and_mixed_clusters(conversations):
    drawn = draws("settings", 60)
    phrases = {phrase(servers).partition(";")[0] for servers in drawn}
    assert phrases > {"with default settings", "with PreVote=true, Batch=64"}
    mixed = {setting.name for servers in drawn for setting in servers.settings if setting.is_mixed}
    assert mixed == {"FastPath", "Batch"}
    assert len(conversations) == 1
    for servers in drawn:
        checker = servers.checks.checker
        assert ("pre_vote" in checker.features) == ("PreVote" in phrase(servers))
        assert ("disk" in checker.unobserved) != ("disk" in phrase(servers))
    assert [*map(phrase, draws("settings", 9))] == [*map(phrase, drawn[:9])]


def test_an_option_pins_one_setting_or_all():
    assert all("Batch=7" in phrase(each) for each in draws("settings max_entries=7", 9))
    assert {*map(phrase, draws("settings settings=shop", 9))} == {"with PreVote=true, Batch=64"}


def test_an_adapter_without_settings_gets_one_init(conversations):
    assert {*map(phrase, draws("core", 9))} == {""}
    assert "init" not in conversations[0].types


@pytest.mark.expensive
@pytest.mark.parametrize("shortcuts", [False, True])
def test_a_correct_raft_passes_while_runs_of_many_settings_are_resumed(shortcuts, monkeypatch):
    monkeypatch.setattr("model_check.simulator.guided.search.STEPS_PER_SERVER", 6)
    with closing(AdapterServers(setup_of("settings"), shortcuts=shortcuts)) as servers:
        search = GuidedSearch(servers, "0")
        assert search.violating_run(300) is None
    assert len({kept.run.servers.settings for _, kept in search._kept}) > 2


def test_cached_steps_survive_a_run_with_other_settings():
    with closing(CachingServers(setup_of("settings"))) as servers:
        elected = after(Run(servers), TIMEOUT)
        Run(configured(servers, **UNUSUAL)).resume()
        run = after(elected, ClientRequest("v1"), HeartbeatTimeout())
    assert (run.violated, run.states[0].commit_index) == (None, 1)


def test_a_refusal_is_no_failure_but_a_panic_is():
    with closing(AdapterServers(setup_of("settings panics=8"))) as servers:
        assert configured(servers, sticky="true") is None
        assert servers.process.failed_start is None
        assert after(Run(servers), TIMEOUT).states[1].voted_for == 1
        assert configured(servers, max_entries="8") is None
    assert servers.process.failed_start == (
        "error 13 at init: bad Batch (with the options settings=default max_entries=8)"
    )


def test_an_adapter_without_settings_is_not_asked_for_their_defaults():
    with closing(AdapterServers(setup_of("core"))) as servers:
        assert servers.settings == ()
        assert servers.with_settings(()).given.adapter.settings == ()


def test_a_refused_preset_is_inconclusive():
    assert self_test(setup_of("settings refuses=64").adapter).shortfalls == (
        "the adapter refuses settings=shop: error 10 at init: bad Batch",
    )


# --- shortening --------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("words", "left"),
    [
        (BUGGY, "with FastPath=true"),
        (f"{BUGGY} pre_vote=true", "with FastPath=true, PreVote=true"),
        ("settings mutant=vote-not-recorded", "with default settings"),
        (
            "settings mutant=vote-sent-before-it-is-durable",
            "with default settings; in the application, disk=async",
        ),
    ],
)
def test_only_needed_and_pinned_settings_remain(words, left):
    with closing(AdapterServers(setup := setup_of(words))) as servers:
        run = after(Run(configured(servers, **UNUSUAL)), TIMEOUT)
        shortest, is_minimal = shortened_within(run, Deadline())
    assert (phrase(confirmed(setup, shortest).run), is_minimal) == (left, True)
    assert shortest.label == run.label


@pytest.mark.expensive
def test_a_replay_adds_the_messages_that_smaller_batches_need():
    mutant = f"{Path(__file__).parents[1]}/support/settings_bug.py:step"
    with closing(AdapterServers(setup_of(f"settings mutant={mutant}"))) as servers:
        run = after(Run(configured(servers, max_entries="8")), TIMEOUT)
        run = after(run, *(ClientRequest(f"v{number}") for number in (1, 2, 3)))
        assert run.failure
        assert phrase(shortened_within(run, Deadline())[0].servers) == "with default settings"


@pytest.mark.expensive
def test_the_plan_simplifies_fixed_settings_and_judges_each_run_by_its_own_rules():
    with closing(AdapterServers(setup := setup_of(BUGGY))) as servers:
        fixed = confirmed(setup, after(Run(servers), TIMEOUT))
        drawn = confirmed(setup, after(Run(configured(servers, **UNUSUAL)), TIMEOUT))
    assert phrase(fixed.run) == "with FastPath=true at S2"
    with adapter_subject(setup, Deadline()) as subject:
        simpler = subject.shortest(search_finding(fixed), Deadline()).counterexample
        assert phrase(simpler.run) == "with FastPath=true"
        of_worker = pickle.loads(pickle.dumps(drawn))  # noqa: S301 - our own
        assert subject.observed(of_worker).checker.features == {"pre_vote", "sticky"}


# --- saving and printing -----------------------------------------------------------------------


@pytest.mark.parametrize("is_json", [False, True])
def test_a_saved_run_has_its_settings_in_every_output(is_json, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    with closing(AdapterServers(setup := setup_of(BUGGY))) as servers:
        run = confirmed(setup, after(Run(configured(servers, fast="true")), TIMEOUT)).run
    schedule = schedule_of(setup, run)
    assert schedule.options == {"settings": "default", "fast": "true", "bug": "vote-not-recorded"}
    Path("run").write_text(write_schedule(schedule) if is_json else schedule_text(setup, run))
    outputs = "--json", "report.json", "--html", "page.html", *["--verbose"] * is_json
    assert raft_ref(["conform", "replay", "run", *outputs, "--", *setup.adapter.command]) == 1
    assert "with FastPath=true" in capsys.readouterr().out
    assert "with FastPath=true" in Path("page.html").read_text()
    finding = json.loads(Path("report.json").read_text())["finding"]
    assert finding["settings"] == [
        {"option": "fast", "name": "FastPath", "default": "false", "values": ["true"] * 3}
    ]


def test_a_replay_with_fixed_settings_names_only_those_that_remain(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("RAFT_REF_VERBOSE", "0")
    Path("run").write_text(
        "option bug=vote-not-recorded\noption max_entries=8\ntimeout 1\nsettle\n"
    )
    assert raft_ref(["conform", "replay", "run", "--", *setup_of(BUGGY).adapter.command]) == 1
    assert "with FastPath=true (reduced from" in (out := capsys.readouterr().out)
    assert "Batch" not in out


# --- declarations and options ------------------------------------------------------------------


def test_a_python_adapter_gets_the_values_of_each_server():
    given = []

    def start(node, nodes, options):
        given.append(options["batch"])
        return ReferenceServer(node, nodes, {})

    setting = {"option": "batch", "default": "9", "fixed": ["1", "2"], "presets": {"shop": "5"}}
    host = _AdapterHost("mine", start, [setting])
    init = {"type": "init", "msg_id": 1, "protocol_version": 1, "nodes": [1, 2, 3]}
    for options in {}, {"settings": "default"}, {"settings": "shop"}, {"batch": "3,4"}:
        reply = json.loads(host.reply(init | {"options": options}))
        assert reply["settings"][0]["values"] == given[-3:]
    assert "".join(given) == "121999555343"


@pytest.mark.parametrize(
    ("option", "error"),
    [("settings=shpo", "must be default or shop"), ("disk=sync,async", "cannot differ in")],
)
def test_an_option_that_does_not_fit_is_refused(option, error):
    with pytest.raises(AdapterFailed, match=error):
        setup_of(f"settings {option}").adapter.start()


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        ({"option": "first"}, "each is unique"),
        ({"option": "settings"}, "is not 'settings'"),
        ({"values": ()}, "for each of the 1 servers"),
        ({"draw": ("1,2",)}, "without spaces or commas"),
        ({"presets": {"default": "2"}}, "as its default"),
    ],
)
def test_a_bad_declaration_is_refused(fields, error):
    good = {"option": "second", "default": "1", "values": ("1",)}
    with pytest.raises(ValueError, match=error):
        check_settings([SettingPart(**good | each) for each in ({"option": "first"}, fields)], 1)
