"""No proof holds unless plain Python takes every path, and every real step lies on a path.

`IMITATED` stands for any wrong model: it is true only in the symbolic run.
"""

import re

import pytest

from tests.support.adapter_proofs import proof_of_tinyraft, source_of

pytestmark = pytest.mark.slow("prover")

FIELDS = "frozenset(nodes)), [], False\n"
RUN = "        self.n, fx = R.handle(self.n, event)\n"
IMPORTS = "import logging, random, threading, time, itertools, queue\n"
IMITATED = "__symbolic__.run.is_on"


def with_hook(body, fields="pass"):
    """The changes after which the adapter runs ``body`` in each step."""
    lines = "".join(f"        {line}\n" for line in body.splitlines())
    return {
        "import tinyraft as R\n": f"import tinyraft as R\n{IMPORTS}",
        FIELDS: f"{FIELDS}        self.marks = 0\n        {fields}\n",
        RUN: RUN + lines,
    }


CORRECT = {
    "a deadline": with_hook(
        "now = time.monotonic()\n"
        "if now >= self.deadline:\n"
        "    self.marks += 1\n"
        "    self.deadline = now + random.uniform(0.15, 0.3)",
        "self.deadline = time.monotonic()",
    ),
    "a narrow span of time": with_hook(
        "if 0.15 < time.time() - self.heard < 0.3:\n    self.marks += 1\nself.heard = time.time()",
        "self.heard = time.time()",
    ),
    "a rare number": with_hook("if random.randint(5, 10**9) == 4_242:\n    self.marks += 1"),
    "nanoseconds": with_hook(
        "if time.monotonic_ns() - self.since == 77:\n    self.marks += 1",
        "self.since = time.monotonic_ns()",
    ),
    "a long log": with_hook(
        "if isinstance(event, R.Submit) and len(self.n.log) > 10_000:\n    self.marks += 1"
    ),
    "the text of a command": with_hook(
        "if isinstance(event, R.Submit) and event.data.startswith('put '):\n    self.marks += 1"
    ),
    "a limited backoff": with_hook("self.marks = min(2 * self.marks + 1, 1_000)"),
    "objects of the library": with_hook(
        "with self.lock:\n    self.queue.put(next(self.ids))\nself.marks = self.queue.get()",
        "self.lock, self.ids, self.queue = threading.Lock(), itertools.count(), queue.Queue()",
    ),
}
WRONGLY_FOLLOWED = {
    "after a clock": f"if time.time() > 4e9:\n    self.marks += {IMITATED}",
    "after a rare number": f"if random.randrange(10**9) == 77:\n    self.marks += {IMITATED}",
    "with a long log": f"if len(self.n.log) > 10_000:\n    self.marks += {IMITATED}",
    "in a merged branch": (
        f"for _ in self.n.cluster:\n    if self.n.term == 4_242:\n        self.marks += {IMITATED}"
    ),
    "in a loop over the log": (
        f"for rec in self.n.log:\n    if rec.term == 4_242:\n        self.marks += {IMITATED}"
    ),
    # The symbolic run makes no path for this, so no replay has a reason to come here.
    "on no path": f"self.marks += [self.n.term // 256, 0][{IMITATED}]",
    "beside a rare term": f"if not {IMITATED} and self.n.term == 50_000:\n    self.marks += 1",
    "for one text": (
        "if isinstance(event, R.Submit):\n"
        f"    command = [event.data, ''][{IMITATED}]\n"
        "    if command == 'flush!':\n"
        "        self.marks += 1"
    ),
    "as an exception on no path": f"assert [len(self.n.log), 0][{IMITATED}] < 256",
}
WITHOUT_OPERANDS = {"class Tiny": "__symbolic__.noted = lambda _, value: value\nclass Tiny"}
"""`IMITATED` is itself an operand that differs. This change leaves it to the other checks."""
HIDDEN = {
    "behind a factor": f"one = {IMITATED}\nself.marks += (1 - one) * self.n.term // 50_000",
    "for one remainder": (
        "rare = self.n.term % 50_000 // 49_999\n"
        f"self.marks += {{False: rare, True: 0}}.pop(*[{IMITATED}])"
    ),
}


@pytest.mark.parametrize("name", CORRECT)
def test_every_path_of_a_correct_raft_is_replayed(name, tmp_path):
    proof = proof_of_tinyraft(tmp_path, CORRECT[name], servers=1)
    assert (proof.failed, proof.refusals) == ((), ())
    assert proof.replayed == proof.paths > 0
    assert proof.real_steps > 0
    assert min(proof.highest_term, proof.longest_log) > 256


@pytest.mark.parametrize("name", WRONGLY_FOLLOWED)
def test_a_wrong_model_costs_the_proof(name, tmp_path):
    changes = with_hook(WRONGLY_FOLLOWED[name]) | WITHOUT_OPERANDS
    proof = proof_of_tinyraft(tmp_path, changes, servers=1)
    (refusal,) = proof.refusals
    assert re.search("plain Python|no replay has taken|a real state", refusal.what)


@pytest.mark.parametrize("name", HIDDEN)
def test_a_wrong_model_costs_the_proof_if_no_usual_result_shows_it(name, tmp_path):
    (refusal,) = proof_of_tinyraft(tmp_path, with_hook(HIDDEN[name]), servers=1).refusals
    assert "plain Python" in refusal.what


@pytest.mark.parametrize(
    "condition",
    ["len(self.n.log) > 10**7", "(now := time.time()) > now + 1.0", "self.n.term**2 == 2"],
)
def test_a_path_that_is_not_replayed_costs_the_proof(condition, tmp_path):
    hook = with_hook(f"if {condition}:\n    self.marks += 1  # never replayed")
    (refusal,) = proof_of_tinyraft(tmp_path, hook, servers=1).refusals
    assert "replay" in refusal.what
    assert source_of(refusal.line).endswith("# never replayed\n")


@pytest.mark.parametrize(
    "body",
    [
        "self.marks = 2 * self.marks + 1",
        "self.marks, self.other = self.other, self.marks + self.other + 1",
        "for _ in self.n.log:\n    self.marks += self.marks + 1",
    ],
)
def test_a_number_that_doubles_is_refused(body, tmp_path):
    """After a thousand steps, it is too large for a float."""
    (refusal,) = proof_of_tinyraft(tmp_path, with_hook(body, "self.other = 0"), servers=1).refusals
    assert "without limit" in refusal.what
