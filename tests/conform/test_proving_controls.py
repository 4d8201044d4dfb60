"""An adapter that would hide every bug earns no proof, and one for an unusual Raft does."""

from dataclasses import replace

import pytest

from model_check.conform.after_proof import runs
from model_check.conform.proving import controls
from model_check.conform.proving.controls import controls_of, lenient_self_test
from model_check.findings.controls import Control
from model_check.stepped.protocol.process import AdapterFailed
from tests.support.failed_proofs import finder_for
from tests.support.sizes import sampled
from tests.support.tinyraft import changed_tinyraft

pytestmark = pytest.mark.expensive

RESTART = "        self.n = R.reboot(self.n)\n"
REBOOT = "n.term, n.vote, n.log)"
SENDS = "if isinstance(e, R.Msg)]"
IMPORTS = {"import tinyraft as R\n": "import random, time\nimport tinyraft as R\n"}
HIDING = {
    "no message": ({SENDS: "if type(e) is R.Msg]"}, "became leader"),
    "no restart": ({"def restart(self):": "def unused(self):"}, "lost volatile state"),
    "an idle restart": ({RESTART: ""}, "lost volatile state"),
    "a constant role": ({"role=n.mode.value": "role='follower'"}, "became leader"),
    "no later leader": (
        {"self.run(R.Timeout())": "[] if self.n.log else self.run(R.Timeout())"},
        "with entries became leader",
    ),
    "only the leader's commits": (
        {"commit_index=n.commit": "commit_index=n.commit * (n.mode.value == 'leader')"},
        "a follower committed",
    ),
    "no refusal": (
        {SENDS: "if isinstance(e, R.Msg) and getattr(e, 'ok', True)]"},
        "an entry of an earlier term",
    ),
    "nothing applied": ({"        return done\n": "        return []\n"}, "applied an entry"),
    "equal commands": ({'"command": r.data': '"command": "x"'}, "shown a lost entry"),
    "an idle event": (
        {"    def state(": "    def request_timeout(self):\n        return []\n\n    def state("},
        "request_timeout, but that never had an effect",
    ),
    "a guess": (
        {"    def state(": "    def unconfirmed(self):\n        return ['Hm.']\n\n    def state("},
        "Hm.",
    ),
}
LEGAL = {
    "a stored commit index": {
        RESTART: "        self.n = R.replace(R.reboot(self.n), commit=self.n.commit)\n"
    },
    "times and chance": IMPORTS
    | {
        "sent(m.dst, kind, repr(m),": "sent(m.dst, kind, f'{m!r} # {time.time()}',",
        "self.run(R.Beat())": "self.run(R.Beat()) * random.randint(1, 2)",
        "return repr(self.n)": "return repr((self.n, random.random()))",
    },
}


@pytest.fixture(autouse=True)
def _few_trials(monkeypatch):
    monkeypatch.setattr(controls, "MOST_TRIALS", 16)


def controls_for(command, size=3):
    with finder_for(command) as finder:
        tested = lenient_self_test(replace(finder.setup.adapter, servers=size))
        return controls_of(finder.setup, size, tested, finder.deadline)


@pytest.mark.parametrize("name", sampled(HIDING, 4))
def test_an_adapter_that_hides_a_part_has_a_shortfall(name, tmp_path):
    changes, words = HIDING[name]
    assert words in controls_for(changed_tinyraft(tmp_path, changes)).shortfalls[0]


@pytest.mark.parametrize(("name", "size"), sampled([*zip(LEGAL, (5, 3), strict=True)], 1))
def test_an_unusual_raft_passes_the_controls(name, size, tmp_path):
    result = controls_for(changed_tinyraft(tmp_path, LEGAL[name]), size)
    assert result.shortfalls == ()
    assert [each.control for each in result.results] == [Control.FORGOTTEN_VOTE, Control.LOST_ENTRY]


def test_one_server_needs_no_follower(tmp_path):
    assert controls_for(changed_tinyraft(tmp_path, {}), 1).shortfalls == ()


def test_the_brief_search_proposes_unusual_text(tmp_path):
    codec = {
        "sent(m.dst, kind, repr(m),": "sent(m.dst, kind, repr(m).encode().hex(),",
        "eval(payload)": "eval(bytes.fromhex(payload).decode('latin-1'))",
    }
    with finder_for(changed_tinyraft(tmp_path, codec)) as finder:
        assert finder.before_proof(3).causes


def test_the_brief_search_loses_no_failure_of_the_adapter(tmp_path):
    wrong = {"voted_for=n.vote": "voted_for=n.vote if n.term < 2 else 'nobody'"}
    with finder_for(changed_tinyraft(tmp_path, wrong)) as finder, pytest.raises(AdapterFailed):
        finder.before_proof(3)


def test_a_violation_that_no_new_process_repeats_is_not_lost(tmp_path):
    """This Raft forgets its vote only in the first process."""
    first = f"import os\nIS_FIRST = not os.path.exists(MARK := {str(tmp_path / 'mark')!r})\n"
    changes = {
        "BATCH = 16\n": f"BATCH = 16\n{first}open(MARK, 'w').close()\n",
        REBOOT: "n.term, None if IS_FIRST else n.vote, n.log)",
    }
    with finder_for(changed_tinyraft(tmp_path, changes)) as finder:
        (tmp_path / "mark").unlink(missing_ok=True)
        with pytest.raises(runs.UnrepeatedViolation, match="RESTART-VOTE"):
            finder.before_proof(3)
