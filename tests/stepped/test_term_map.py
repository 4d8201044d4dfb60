"""Runs of the core on an implementation whose elections skip terms."""

from model_check.stepped.play.terms import TermMap
from raft_ref import RequestVoteReply
from tests.stepped.test_player import request_vote


def test_rivals_of_one_term_get_their_own_terms() -> None:
    terms = TermMap()
    terms.note_timeout(1, 0, 1)
    terms.note_timeout(3, 0, 3)
    assert [terms.translated(request_vote(each, 2)).term for each in (1, 3)] == [1, 3]
    terms.note_delivery(request_vote(3, 2))
    terms.note_timeout(2, 3, 5)
    grant = RequestVoteReply(source=1, destination=2, term=2, vote_granted=True)
    assert terms.translated(grant).term == 5


def test_terms_stay_while_none_is_skipped() -> None:
    terms = TermMap()
    terms.note_timeout(1, 0, 0)  # a pre-vote
    assert terms.translated(request_vote(1, 2)).term == 1
