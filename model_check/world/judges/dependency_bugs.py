"""Recognizes the known bugs of a shipped library in an application that links it.

raft-ref's own test program for such a library looks into its servers. The *world*, which simulates
the cluster of a user's application, cannot, so a bug declares the lines that the library prints
during its stall. The bug's name then becomes part of the *key* that identifies the stall, which
keeps it apart from the application's own stalls.
"""

import re
from dataclasses import replace
from itertools import product
from pathlib import Path

from model_check.building.known_bugs import dependency_bugs
from model_check.findings.known import KnownMatch
from model_check.findings.signature import Signature
from model_check.findings.stall import PROGRESS
from model_check.world.sources import RunFinding

_LAST_LINES = 24
_REPETITIONS = 3
"""A repeating sign of a bug must occur this often in the `_LAST_LINES` of a server's output."""
_SERVER = re.compile(r" ms server (\d+)\] ")


def with_dependency_bug(finding: RunFinding, printed: Path, program: Path) -> RunFinding:
    """Return ``finding``, with the name of a known bug in its key if the servers have ``printed``
    that bug's signs. If several bugs fit, one with an earlier sign wins."""
    found = finding.signature
    goal = finding.signature.key.removeprefix("majority-")
    if found.violates != PROGRESS or goal not in ("behind", "no-commit"):
        return finding
    bugs = sorted(dependency_bugs(program), key=lambda pair: not pair[1].earlier)
    output = printed.read_text("utf-8", "replace") if bugs else ""
    # Any follower that does not catch up may keep the cluster from committing.
    servers = [finding.server] if goal == "behind" else sorted({*_SERVER.findall(output)})
    for server, (match, signs) in product(servers, bugs):
        lines = [it for it in output.splitlines() if f" ms server {server}] " in it]
        last = "\n".join(lines[-_LAST_LINES:])
        # The signs are patterns: some repeat at the end, one came earlier, and one must be absent.
        repeats = all(len(re.findall(it, last)) >= _REPETITIONS for it in signs.repeats)
        if (
            repeats
            and re.search(signs.earlier, "\n".join(lines))
            and not re.search(signs.unless, last)
        ):
            return replace(finding, signature=replace(found, key=f"{found.key}/{match.name}"))
    return finding


def dependency_bug_of(found: Signature, program: Path) -> tuple[KnownMatch, ...]:
    """Return the bug that `with_dependency_bug` has recognized in a finding, if any."""
    symptom = found.key.partition("/")[2] if found.violates == PROGRESS else ""
    bugs = dependency_bugs(program) if symptom else ()
    return tuple(match for match, _ in bugs if match.name == symptom)
