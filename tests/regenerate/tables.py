"""Generates the tables of the documentation that repeat what code or a data file declares.

A page asks for one with the lines ``<!-- generated: NAME -->`` and ``<!-- end -->``.
``python -m tests.regenerate tables`` writes the table between them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import TypeAlias

import click

from model_check.cli.help import CommandHelp, command_helps
from model_check.cli.main import cli
from model_check.libraries.catalogue import libraries
from model_check.libraries.known_bugs import KnownBug, known_bugs_of
from model_check.liveness.mutants import LIVENESS_BUGS, NEEDED_FOR_LIVENESS
from model_check.liveness.step_bugs import STEP_BUGS
from model_check.oracle.vectors.bugs import bugs_within
from model_check.pages.pages import kept_page
from model_check.raft.bounds import Bounds
from model_check.raft.mutants import MUTANTS, Mutant
from model_check.raft.mutants.catalogue import known_bugs
from model_check.raft.mutants.mutant import NO_REPORT
from model_check.raft.runs.stored import recorded_runs
from model_check.rules.necessity import NECESSITY
from spec.milestones import DESCRIPTIONS
from spec.properties import ALL_PROPERTIES
from spec.rule_forms import Rule
from spec.rules import FEATURE_RULES, SAFETY_RULES, TIMER_RULES
from tests.detection import consequences
from tests.regenerate import Files
from tests.support.markdown import DOCS
from tests.support.paths import ROOT
from tests.support.recorded_searches import SEARCHES

Rows: TypeAlias = Iterator[Sequence[object]]
"""The headings of a table, and then its rows."""

GENERATED = re.compile(r"^(<!-- generated: (.+?) -->\n).*?^(<!-- end -->)$", re.M | re.DOTALL)
BUGS = [each for each in MUTANTS.values() if each.kind == "bug"]


def _code(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def properties() -> Rows:
    yield "property", "statement"
    for each in ALL_PROPERTIES:
        yield each.name, each.statement.partition("\n\n")[0]


def _kind_of_rule(rule: Rule) -> str:
    if not rule.features:
        return "every server"
    return "reads" if rule.group == "read" else rule.group


def safety_rules(kind: str) -> Rows:
    yield "rule", "statement", "without it"
    for rule in (each for each in SAFETY_RULES if _kind_of_rule(each) == kind):
        known = NECESSITY[rule.id]
        if known.breaks is None:
            yield rule.id, rule.statement, "nothing breaks"
        else:
            steps = (
                f"{'≤ ' * known.searches[0].reduced}{known.steps} step{'s' * (known.steps != 1)}"
            )
            yield rule.id, rule.statement, f"{known.breaks} breaks in {steps}"


def liveness_rules() -> Rows:
    yield "rule", "statement", "features"
    for rule in (each for each in FEATURE_RULES if each.serves_liveness):
        features = "` and `".join("` or `".join(sorted(each)) for each in rule.features)
        yield rule.id, rule.statement, f"`{features}`"


def timer_rules() -> Rows:
    yield "rule", "statement"
    yield from ((rule.id, rule.statement) for rule in TIMER_RULES)


def milestones() -> Rows:
    yield "name", "reached when"
    yield from ((f"`{name}`", text) for name, text in DESCRIPTIONS.items())


def schemas() -> Rows:
    yield "schema", "of"
    for path in sorted(ROOT.glob("spec/formats/schemas/*.json")):
        name, link = path.name.partition(".")[0], path.relative_to(ROOT).as_posix()
        yield f"[`{name}`](../../{link})", json.loads(path.read_text("utf-8"))["title"]


def bug_counts() -> Rows:
    yield "count", "of", "used by"
    yield len(MUTANTS), "mutants: bugs, controls, and equivalents of the core", "`raft-ref mutants`"
    yield len(BUGS), "bugs", "the line `detection` of the [default plan](ladder.md#detection-power)"
    yield (
        len(recorded_runs()),
        "bugs that need no asynchronous disk",
        "the known runs of `conform`; [what to log](what-to-log.md)",
    )
    yield (
        sum(each.bounds.membership == "none" for each in BUGS),
        "bugs that need no membership changes",
        "`detection` at most, if the members are fixed",
    )
    yield (
        len(known_bugs(())),
        "bugs that need no snapshots, reads or membership changes",
        "[the widest searches](../../tests/support/searches.toml)",
    )
    yield (
        len(bugs_within(Bounds())),
        "bugs that need none of these, and no asynchronous disk",
        "the default [test vectors](../../spec/formats/vectors.md)",
    )


def _topic(bug: Mutant) -> str:
    if bug.bounds.membership != "none":
        return "membership"
    if bug.bounds.reads != "none":
        return "reads"
    if bug.bounds.snapshots:
        return "snapshots"
    return "disks" if bug.is_of_disk else "Figure 2"


def _seen_in(mutant: Mutant) -> str:
    return "; ".join(each for each in mutant.seen_in if each != NO_REPORT)


def bugs(topic: str) -> Rows:
    has_variants = topic == "membership"
    yield "mutant", *["protocol"] * has_variants, "breaks", "violates", "actions", "seen in"
    for bug in (each for each in BUGS if _topic(each) == topic):
        kept = kept_page(bug)
        assert kept.run is not None
        assert kept.run.violation is not None
        yield (
            f"`{bug.id}`",
            *[f"{bug.bounds.membership}, on {bug.bounds.effective}"] * has_variants,
            bug.breaks,
            kept.run.violation.property,
            f"{'' if kept.is_shortest else '≤ '}{len(kept.run.moments)}",
            _seen_in(bug),
        )


def controls() -> Rows:
    yield "mutant", "change", "violates"
    for each in MUTANTS.values():
        if each.kind != "bug":
            name = f"`{each.id}`{' (equivalent)' * (each.kind == 'equivalent')}"
            yield name, each.title, ", ".join(each.expected)


def liveness_bugs() -> Rows:
    yield "mutant", "failure", "shows the need for"
    rules = {bug.id: rule for rule, bug in NEEDED_FOR_LIVENESS.items()}
    yield from (
        (f"`{name}`", it.expected, rules.get(name, "")) for name, it in LIVENESS_BUGS.items()
    )


def step_bugs() -> Rows:
    yield "mutant", "breaks"
    yield from ((f"`{name}`", each.breaks) for name, each in STEP_BUGS.items())


def searches() -> Rows:
    yield "with", "options of `raft-ref check`", "states"
    for row in chain(*SEARCHES.values()):
        if row.title:
            yield row.title, f"`{row.options}`", row.states


_OF_KNOWN = "versions", "needed settings", "harm", "upstream"


def _known_cells(bug: KnownBug) -> tuple[str, ...]:
    name = f"[`{bug.name}`](../findings/{bug.page}.md)" if bug.page else f"`{bug.name}`"
    summary = bug.summary + {"search": "", "reading": " †", "both": " ‡"}[bug.found_by]
    return name, summary, ", ".join(bug.versions), _code(bug.settings), bug.harm, bug.upstream


def library_bugs(name: str) -> Rows:
    yield "name", "bug", *_OF_KNOWN
    yield from (_known_cells(bug) for bug in known_bugs_of(libraries()[name]) if bug.kind == "bug")


def other_library_findings() -> Rows:
    yield "library", "kind", "name", "finding", *_OF_KNOWN
    for name, library in libraries().items():
        others = (known for known in known_bugs_of(library) if known.kind != "bug")
        yield from ((name, known.kind, *_known_cells(known)) for known in others)


def _summaries(group: click.Group, prefix: str = "") -> Iterator[tuple[str, str]]:
    for name, command in group.commands.items():
        entry = command_helps().get(words := prefix + name, CommandHelp())
        yield words, entry.summary or command.get_short_help_str(200).rstrip(".")
        if isinstance(command, click.Group):
            yield from _summaries(command, f"{words} ")


def commands() -> Rows:
    """In the order of ``raft-ref --help``."""
    yield "command", "purpose"
    order = [*command_helps()]
    for words, summary in sorted(_summaries(cli), key=lambda it: order.index(it[0].split()[0])):
        yield f"`raft-ref {words}`", re.sub(r"--[\w-]+", r"`\g<0>`", summary)


TABLES: Mapping[str, Callable[[], Rows]] = {
    "commands": commands,
    "properties": properties,
    **{f"rules of {it}": partial(safety_rules, it) for it in map(_kind_of_rule, SAFETY_RULES)},
    "rules of liveness": liveness_rules,
    "rules of timers": timer_rules,
    "milestones": milestones,
    "schemas": schemas,
    "counts of bugs": bug_counts,
    **{f"bugs of {topic}": partial(bugs, topic) for topic in map(_topic, BUGS)},
    "controls": controls,
    "bugs of liveness": liveness_bugs,
    "bugs of liveness in one step": step_bugs,
    "consequences found": lambda: consequences.table(consequences.read()),
    **{f"known bugs of {name}": partial(library_bugs, name) for name in libraries()},
    "known findings that are no bugs": other_library_findings,
    "searches": searches,
}


def _cell(value: object) -> str:
    text = f"{value:,}" if isinstance(value, int) else str(value)
    return " ".join(text.split()).replace("|", r"\|")


def markdown(rows: Rows) -> str:
    """A table."""
    headings, *body = (f"| {' | '.join(map(_cell, row))} |\n" for row in rows)
    return "".join((headings, "|---" * (headings.count("|") - 1), "|\n", *body))


def regenerated(text: str) -> str:
    """The text of a page with its tables as they are now."""
    return GENERATED.sub(lambda it: f"{it[1]}\n{markdown(TABLES[it[2]]())}\n{it[3]}", text)


def files() -> Files:
    """The pages, with their tables as they are now."""
    for page in DOCS:
        yield page, regenerated(page.read_text("utf-8"))
