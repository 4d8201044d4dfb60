"""The sockets of the kit for goroutines, and its record of messages."""

import shutil

import pytest

from tests.support.network_probe import build_probe

pytestmark = pytest.mark.skipif(not shutil.which("go"), reason="needs go")

READ = "read tcp 127.0.0.1:PORT->127.0.0.1:PORT: read: connection"
DIAL = "dial tcp 127.0.0.1:PORT:"
PAIRED = ["rpc", "rpc-http", "jsonrpc", "http-json", "http-gob", "http-query", "raw-gob"]
PAIRED += ["named-union"]
GUESSED = ["http-one-way", "http-status-text"]


@pytest.fixture(scope="module")
def probe(tmp_path_factory):
    return build_probe(tmp_path_factory.mktemp("probe"))


@pytest.mark.parametrize("seed", range(5))
def test_random_calls_give_the_results_of_real_loopback(probe, seed):
    simulated = probe.printed("calls", seed)
    errors = ["reset by peer", "broken pipe", "EOF", "timeout", "closed network", "not connected"]
    assert all(any(error in line for line in simulated) for error in errors)
    # A busy kernel may handle a packet only after the next call.
    real = (probe.output("real", seed, given="\n".join(simulated)) for _ in range(10))
    assert simulated in real


@pytest.mark.parametrize(
    ("scenario", "expected"),
    {
        "partition": ["9 s: ping <nil>"],
        "one-way": ["9 s: ping <nil>"],
        "reset": [f"2 s: {READ} reset by peer"],
        "kill": [f"3 s: {DIAL} connect: connection refused"],
        "power-write": [f"5 s:  {READ} reset by peer"],
        "power-idle": [f"16 s: {READ} reset by peer"],
        "power-heal": [f"7 s: {READ} reset by peer"],
        "keep-alive": [f"151 s: {READ} timed out"],
        "retransmission": [f"928 s:  {READ} timed out"],
        "user-timeout": [f"23 s:  {READ} timed out"],
        "connect-timeout": [f"130 s: {DIAL} connect: connection timed out"],
        "dial-deadline": [f"4 s: {DIAL} i/o timeout"],
        "full-buffer": ["9 s: written", "9 s: true"],
        "short-reads": ["1 s: true"],
        "raw-read": ["1 s: ping"],
        "raw-vectors": ["1 s: ping"],
        "shared-port": ["0 s: true"],
        "port-0": ["1 s: ping <nil>"],
        "hosts": ["1 s: [3 2 1]"],
        "unix": ["3 s: ping <nil>"],
        "tls": ["1 s: ping <nil>"],
    }.items(),
)
def test_a_connection_behaves_as_in_linux(probe, scenario, expected):
    assert probe.printed(scenario) == expected


@pytest.mark.parametrize(
    ("scenario", "expected"),
    {
        "outside": "raft.invalid:443 (probe/sockets.go:",
        "file": "as the method File does",
        "raw-ip": "Only tcp, udp and unix",
        "ambiguous": "may be server 2 or server 3",
    }.items(),
)
def test_what_is_not_simulated_is_refused(probe, scenario, expected):
    first = probe.printed(scenario)[0]
    assert first.startswith("refused:")
    assert expected in first


@pytest.mark.parametrize("protocol", [*PAIRED, *GUESSED, "length-prefix", "udp", "http-forwards"])
def test_a_correct_raft_conforms_beside_its_clients(probe, protocol):
    for seed in range(4):
        verdict, printed = probe.judge(protocol, seed)
        assert (verdict.verdict, printed) == ("conforms", ["leader: true true"])
        assert verdict.reached["committed entries"] == 2


@pytest.mark.parametrize("protocol", [*PAIRED, "length-prefix"])
def test_the_wire_shows_a_second_vote_and_an_early_commit(probe, protocol):
    assert probe.broken_rules(protocol, "votes-twice") == {"VOTE-ONCE"}
    assert probe.broken_rules(protocol, "commits-early") == {"COMMIT-QUORUM"}


@pytest.mark.parametrize("protocol", GUESSED)
def test_a_guessed_reply_is_no_evidence_against_its_sender(probe, protocol):
    assert probe.broken_rules(protocol, "votes-twice") == set()
    assert probe.broken_rules(protocol, "commits-early") == {"COMMIT-QUORUM"}


@pytest.mark.parametrize(
    ("scenario", "reason"),
    [
        ("http-status", "/RequestVote cannot be read"),
        ("tls", "TLS"),
        ("union", "/raft is not known"),
        ("port-0", "of their own"),
    ],
)
def test_unreadable_messages_are_not_judged(probe, scenario, reason):
    verdict, printed = probe.judge(scenario)
    assert verdict.verdict == "inconclusive"
    assert reason in printed[-1]


def test_the_hints_for_a_stall_name_lost_connections_and_wrong_addresses(probe):
    assert probe.printed("no-redial") == ["[1 to 2] [127.0.0.1:7009]"]
    assert probe.printed("redial") == ["[] []"]


def test_a_second_raft_group_is_left_out(probe):
    assert probe.judge("rpc", bug="two-groups")[0].verdict == "conforms"


@pytest.mark.parametrize("protocol", ["rpc", "http-json", "http-gob", "length-prefix"])
def test_bytes_that_fit_no_protocol_leave_the_run_and_the_wire_intact(probe, protocol):
    runs = [probe.judge(protocol, seed, "garbled")[1] for seed in range(10)]
    assert all(printed[0] == "leader: true true" for printed in runs)
    assert any(printed[-1].startswith("undecoded:") for printed in runs)


def test_a_seed_repeats(probe):
    assert probe.output("http-json", 3) == probe.output("http-json", 3)
