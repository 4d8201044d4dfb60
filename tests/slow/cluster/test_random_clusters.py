"""Long random runs of whole clusters; every property is checked after every step.

The explorer checks all states, but only within small bounds. Here, hypothesis drives clusters of 1
to 7 servers far beyond these bounds: many terms, long logs, crashes, partitions, and lost, repeated
and reordered messages. A failing run is shrunk, and printed as a program that repeats it.
"""

from __future__ import annotations

from hypothesis import given, settings

from tests.cluster.test_random_clusters import LeaderTerm, leader_terms, play


@given(leader_terms(3))
@settings(max_examples=400)
def test_successive_leaders_of_three_servers(history: list[LeaderTerm]) -> None:
    play(3, history)


@given(leader_terms(5))
@settings(max_examples=200)
def test_successive_leaders_of_five_servers(history: list[LeaderTerm]) -> None:
    play(5, history)


@given(leader_terms(3))
@settings(max_examples=20_000)
def test_successive_leaders_in_many_runs(history: list[LeaderTerm]) -> None:
    play(3, history)
