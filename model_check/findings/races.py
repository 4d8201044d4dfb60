"""Decides whether a baseline's entry accepts a finding in a Raft that owns its threads.

The *baseline* is the user's list of accepted findings. One race can show as almost any violation,
so the violated rule does not identify such a bug. The *harness*, the program that runs the cluster,
therefore notes *unusual conditions*: rare events that known races need, such as a heartbeat that is
handled while the main loop is at work. The target lists them, and an entry's ``needs`` may name
some.

An entry with an unusual condition accepts every finding that follows the condition, unless the
finding is more severe than the entry. For example, an entry for a falling term after a concurrent
heartbeat also accepts two leaders after such a heartbeat, but an entry for a lack of progress does
not. Most runs never meet a given unusual condition, so these runs still show the bugs that the
entry hides. That is not true of the loss of unsynced data, so an experiment must confirm such an
entry: see `model_check.world.accepted_losses`.
"""

from dataclasses import replace

from model_check.findings.conditions import LOST_WRITE
from model_check.findings.replaced_keys import is_successor
from model_check.findings.severity import severity_class
from model_check.findings.signature import Signature


def accepts(entry: Signature, found: Signature, unusual: frozenset[str]) -> bool:
    """Return whether ``entry`` accepts the finding, given the target's ``unusual`` conditions."""
    # The entry blames the loss of unsynced data in some files. If the finding has also shown with
    # those files spared, it has another cause.
    if LOST_WRITE in entry.needs and found.spared is not None and entry.files <= found.spared:
        return False
    follows_the_race = bool(entry.needs & unusual) and entry.needs <= found.needs
    # A lower class is more severe.
    is_no_worse = severity_class(entry.violates) <= severity_class(found.violates)
    # An entry that release 0.4.0 wrote may name a check that another check has replaced since.
    if is_successor((entry.violates, entry.key), (found.violates, found.key)):
        entry = replace(entry, violates=found.violates, key=found.key)
    return entry.covers(found) or (follows_the_race and is_no_worse)
