"""The line that a rule is about is found by the names of fields, in hand-made steps."""

import pytest

from model_check.building.probes.table import ProbeTable, SourceProbe
from model_check.building.source_code import functions_in
from model_check.locating.ranking import FunctionRanking
from model_check.locating.slicing import ProbedStep, Slice, Span, windows
from model_check.locating.topics import topic_of


def named(rule, code, *steps, suffix="go"):
    """Return the functions that are named for a violation by server 1 in the last step. ``code``
    has the body of each function, and a step is a server and the functions that it runs."""
    form = "func (r *Raft) {}(given int) {{\n\t{}\n}}\n"
    if suffix == "py":
        form = "def {}(self, given):\n    {}\n"
    file, text = f"raft.{suffix}", "".join(form.format(*pair) for pair in code.items())
    functions = functions_in(file, text)
    table = ProbeTable({file: text}, [SourceProbe(file, it.line, it.last_line) for it in functions])
    probed = [
        ProbedStep(time, server, frozenset(map([*code].index, names.split())))
        for time, (server, names) in enumerate(steps, start=1)
    ]
    last = Span(1, len(steps))
    run = Slice(topic_of(rule).effects, probed, windows(last, last, since=1, restart=len(steps)))
    places = run.places(FunctionRanking(table, []).code_of, functions)
    return [it.name.removeprefix("Raft.") for it in places]


@pytest.mark.parametrize(
    ("rule", "statement"),
    [
        ("VOTE-REQUESTED", "self.__votedForNodeId = node.id"),
        ("VOTE-REQUESTED", "self.state['voted_for'] = source"),
        ("VOTE-REQUESTED", "self.role, self.vote = FOLLOWER, source"),
        ("VOTE-REQUESTED", "self.storage.update({'voted_for': source})"),
        ("TERM-MONOTONIC", "self.__raftCurrentTerm = message['term']"),
        ("COMMIT-CLAIMED", "self.commit_length = min(a, b)"),
        ("COMMIT-CLAIMED", "self.set_commit_index(index)"),
        ("LEADER-APPEND-ONLY", "del self.log[index:]"),
        ("ELECT-QUORUM", "self.role = Role.LEADER"),
    ],
)
def test_fields_have_many_names(rule, statement):
    assert named(rule, {"a": "work()", "b": statement}, (1, "a b"), suffix="py") == ["b"]


@pytest.mark.parametrize(
    "statement",
    ["reply.Term = r.term", "term := r.term", "ok := r.term == 1", 'log.Print("r.term=1")'],
)
def test_a_message_a_variable_and_a_text_are_no_state(statement):
    assert named("TERM-MONOTONIC", {"a": statement}, (1, "a")) == []


@pytest.mark.parametrize(
    "condition", ["if reply.VoteGranted {}", "switch kind { case RequestVoteResponse: }"]
)
def test_the_condition_on_the_last_vote_is_named_after_the_win(condition):
    code = {"wins": "r.role = Leader", "counts": condition, "earlier": "if granted {}"}
    assert named("ELECT-QUORUM", code, (1, "earlier"), (1, "counts wins")) == ["wins", "counts"]
    assert named("ELECT-QUORUM", code, (1, "earlier"), (1, "wins")) == ["wins"]


def test_the_last_writer_at_the_guilty_server_is_named():
    code = dict.fromkeys(("early", "late", "other"), "r.commitIndex = min(a, b)")
    assert named("COMMIT-CLAIMED", code, (1, "early"), (1, "late"), (2, "other")) == ["late"]


def test_a_setter_gives_way_to_its_caller():
    code = {"commitTo": "if given > r.committed {\n\t\tr.committed = given\n\t}"}
    code |= {"idle": "r.commitTo(1)", "count": "r.commitTo(median)"}
    assert named("COMMIT-CURRENT-TERM", code, (1, "commitTo count")) == ["count"]


def test_the_function_that_counts_the_votes_precedes_the_new_leaders_first_work():
    code = {"becomeLeader": "r.state = Leader", "poll": "r.becomeLeader()"}
    assert named("ELECT-QUORUM", code, (1, "becomeLeader poll")) == ["poll", "becomeLeader"]


def test_a_vote_that_is_cleared_between_two_votes_comes_first():
    code = {"newTerm": "r.vote = nobody", "vote": "r.vote = args.ID", "beat": "r.vote = nobody"}
    first, second = (1, "newTerm vote"), (1, "vote")
    assert named("VOTE-ONCE", code, first, (1, "beat"), second) == ["beat", "vote"]
    assert named("VOTE-ONCE", code, first, second) == ["vote"]


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("r.persist()\n\tr.votedFor = args.ID", ["vote", "load"]),
        ("r.votedFor = args.ID\n\tr.persist()", ["load"]),
        ("defer r.persist()\n\tr.votedFor = args.ID", ["load"]),
    ],
)
def test_a_forgotten_vote_was_not_stored_or_else_not_loaded(body, expected):
    code = {"vote": body, "load": "r.term = stored.Term"}
    assert named("RESTART-VOTE", code, (1, "vote"), (1, "load")) == expected


def test_a_grant_that_stores_nothing_counts_only_if_it_is_the_last():
    code = {"bare": "reply.Granted = true", "stored": "r.persistVote(x)\n\treply.Granted = true"}
    assert named("RESTART-VOTE", code, (1, "stored"), (1, "bare"), (1, "")) == ["bare"]
    assert named("RESTART-VOTE", code, (1, "bare"), (1, "stored"), (1, "")) == []


CLUSTER = {
    "campaign": "r.votedFor = r.id",
    "vote": "r.votedFor = args.ID\n\treply.Granted = true",
    "poll": "r.becomeLeader()",
    "propose": "r.log = append(r.log, entry)",
    "follow": "r.log = append(r.log[:args.PrevIndex], args.Entries...)",
    "onReply": "r.matchIndex[peer] = reply.Index",
    "count": "r.commitIndex = median",
}
ELECTED = (1, "campaign"), (2, "vote"), (1, "poll propose")


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ([(1, "campaign"), (1, "poll propose"), (2, "follow"), (1, "onReply count")], "poll"),
        ([*ELECTED, (1, "count")], "count"),
        ([*ELECTED, (1, "onReply count")], "onReply"),
        ([*ELECTED, (2, "follow"), (1, "onReply count")], "vote"),
    ],
    ids=["elected alone", "commits alone", "a reply without a copy", "a sound commit"],
)
def test_a_lost_entry_is_traced_to_the_first_step_without_support(steps, expected):
    assert named("LeaderCompleteness", CLUSTER, *steps)[0] == expected


def test_requests_in_flight_are_no_waiting_clients():
    code = {"reply": "r.inflight.Done(commit)", "maybeSendAppend": "pr.Inflights.Add(r.commit)"}
    assert named("ClientAnswers", code, (1, "reply"), (1, "maybeSendAppend")) == ["reply"]


def test_the_last_condition_of_a_read_is_its_wait_for_the_state_machine():
    code = {"step": "if m.Type == ReadIndex { work() }", "readLoop": "if applied < given { f() }"}
    assert named("LinearizableReads", code, (1, "readLoop step")) == ["readLoop", "step"]
