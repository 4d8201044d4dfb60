"""A directed attempt to split a cluster whose servers may count the wrong members.

Members most often go wrong when entries are replaced. A violation then needs two changes in a row,
each hidden from the server that it removes, which random strategies seldom arrange.
"""

from typing import Any

from model_check.simulator.configurations import change_towards, last_members
from model_check.simulator.goals import GoalDriver
from model_check.simulator.run import NEW_COMMAND
from raft_ref import Members, NodeId, Restart

RULE = "MEMBERS-LATEST"
"""The rule for whose breach the attempt is made."""
SIZES = 3, 5
"""The numbers of servers. Three shrink to a sole voter, which not every system allows."""
STEPS = 400
"""Enough steps for the attempt at all `SIZES`."""


def split_by_stale_members(driver: GoalDriver[Any]) -> None:
    """Let a new cluster remove a minority in entries that replace those of its first leader. Then
    remove that leader, and let the removed servers elect it. Correct servers refuse."""
    first, second, *others = nodes = driver.run.nodes
    removed = others[: len(nodes) // 2]
    kept = others[len(nodes) // 2 :]
    _elect(driver, first, [second, *others])
    for follower in second, *others:
        driver.inform(first, follower, driver.state(first).commit_index)
    # The first leader appends entries that nobody else gets, and that are then overwritten.
    for _ in nodes:
        driver.occur(first, NEW_COMMAND)
    _elect(driver, second, others)
    for position, server in enumerate(removed, start=1):
        _remove(driver, second, server, [first, *kept, *removed[position:]])
    _remove(driver, second, first, kept)
    _elect(driver, first, removed)


def _elect(driver: GoalDriver[Any], node: NodeId, voters: list[NodeId]) -> None:
    """Elect ``node``, and let it commit an entry."""
    term = max(state.current_term for state in driver.run.states) + 1
    for voter in voters:
        driver.occur(voter, Restart())  # not all servers have a timer that ends a leader's contact
    driver.start_election(node, voters, term)
    driver.ask(node, voters)
    if driver.state(node).log.last_term < term:
        driver.occur(node, NEW_COMMAND)
    driver.commit(node, voters, driver.state(node).log.last_index)


def _remove(driver: GoalDriver[Any], leader: NodeId, server: NodeId, peers: list[NodeId]) -> None:
    """Let ``leader`` remove ``server`` with these ``peers``, perhaps by a joint configuration."""
    goal = Members(last_members(driver.state(leader).log).voters - {server})
    features = driver.run.servers.checks.checker.features
    # A joint configuration takes two changes: one to enter it, and one to leave it.
    for _ in range(2):
        if driver.leads(leader) and last_members(log := driver.state(leader).log) != goal:
            driver.occur(leader, change_towards(goal, log, features))
            driver.commit(leader, peers, driver.state(leader).log.last_index)
