"""The cause of a violating run as a default answer tells it: harm, rule and decisive steps."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass

from model_check.findings.conditions import LEADER_WITHOUT_VOTE, OLD_CLUSTER, essential
from model_check.findings.cost import CONSEQUENCES, DAMAGE, SAFETY, THROWS, Cost
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver
from model_check.kernel.monitor import TOTALITY, Violation
from model_check.oracle.describe import AnyMoment, AnyReplay
from model_check.present.text.answer import AnswerCause, AnswerRow
from model_check.present.text.causality import needs_crash, next_restart
from model_check.present.text.crashes import brief_crash_line, crash_line, harm_of_failure
from model_check.present.text.severity import ONLY_LIVENESS, risk_of, rule_row, severity_of
from model_check.present.text.story import joined, story, with_names_of_reads
from model_check.present.text.summary import count, statement_of
from model_check.present.text.wording import plain
from model_check.raft.age import age_of
from raft_ref import Leader
from spec.describe import members_text
from spec.monitor.run import RuleViolation
from spec.rules import RULES_BY_ID

_STALE_READ = "LinearizableReads"


def harmful_rules(costs: Iterable[Cost | None]) -> frozenset[str]:
    """The rules that are broken on the way to some consequence. None of them is called safe."""
    harmful = (each for each in costs if each and each.violated)
    return frozenset(name for each in harmful for name in (*each.tolerated, *each.rules))


def decisive_breach(
    run: AnyReplay, breaches: Sequence[RuleViolation], cost: Cost | None
) -> RuleViolation | None:
    """The breach to blame for ``run``.

    Of the rules that can explain the harm, it breaks the earliest, since later ones may only follow
    from that. Of that rule's breaches, it is the nearest to the harm.
    The order does not depend on ``cost``, so that a replay, which has none, blames the same.
    """
    name = run.violation.property if run.violation else ""
    own = [each for each in breaches if each.rule.id == name]
    if own and name not in CONSEQUENCES:
        return max(own, key=lambda each: each.action)
    moments: Sequence[AnyMoment] = run.moments

    def is_unrelated(breach: RuleViolation) -> bool:
        if needs_crash(breach):
            return next_restart(moments, breach.action) is None
        # Unlike the rules on leases, these concern nothing but the answers to reads.
        return breach.rule.id.startswith("READ-") and name in SAFETY and name != _STALE_READ

    def doubt(breach: RuleViolation) -> tuple[bool, ...]:
        return (
            is_unrelated(breach),
            breach.rule.serves_liveness,
            name == _STALE_READ and breach.rule.group != "read",
        )

    blamed = [each for each in breaches if cost is None or each.rule.id in cost.rules]
    if cost is None and name not in SAFETY:  # a server can fail or stall without breaking a rule
        blamed = [each for each in blamed if not is_unrelated(each)]
    if (first := min(blamed or own, key=doubt, default=None)) is None:
        return None
    alike = (it for it in breaches if it.rule.id == first.rule.id and doubt(it) == doubt(first))
    return max(alike, key=lambda each: (each.node == moments[-1].node, each.action))


@dataclass(frozen=True)
class ExplainedRun:
    """The run to the worst finding of a cause."""

    run: AnyReplay
    breach: RuleViolation | None
    cost: Cost | None = None
    harmful: Collection[str] = ()
    """The `harmful_rules` of the whole report."""

    @property
    def _violation(self) -> Violation:
        assert self.run.violation is not None
        return self.run.violation

    @property
    def _rules(self) -> list[str]:
        names = [self.breach.rule.id] if self.breach else []
        names += [self._violation.property, *(self.cost.rules if self.cost else ())]
        return [name for name in dict.fromkeys(names) if name in RULES_BY_ID]

    @property
    def harm(self) -> str:
        """The consequence that the run shows; empty if it only breaks a rule."""
        name, explanation = self._violation.property, self._violation.explanation
        return harm_of_failure(explanation) if name == TOTALITY else CONSEQUENCES.get(name, "")

    def headline(self, verdict: str) -> str:
        """The first line of an answer whose worst cause this is."""
        name = "" if verdict == "failed-step" else f"{self._violation.property} "
        start = f"{verdict}: {name}after {count(len(self.run.moments), 'action')}"
        who = f"S{self.breach.node}" if self.breach else "a server"
        return f"{start}: {self.harm or f'{who} breaks this rule'}"

    def cause(self) -> AnswerCause:
        """The cause in words."""
        name, rules = self._violation.property, ", ".join(self._rules)
        names = [name] if self.harm else self._rules
        title = self._explanation() if self.harm else risk_of(names, self.harmful)
        if not self.harm:
            is_minor = severity_of(names, self.harmful) == "minor"
            parts = ["breaks " * is_minor + rules, title, self._search()]
        elif name == TOTALITY:
            parts = [
                self.harm,
                brief_crash_line(self._violation.explanation),
                rules and f"breaks {rules}",
            ]
        elif isinstance(self._violation, Stall):
            parts = [self.harm, title, rules and f"breaks {rules}"]
        else:
            parts = [self.harm, f"breaks {rules}" if rules else title]
        needs = self._needs() if severity_of(names, self.harmful) != "minor" else ""
        # A shortened run may have any of these where something else would do.
        details = "; ".join(filter(None, parts[1:]))
        brief = details if name == TOTALITY else f"{parts[0]}: {details}"
        return AnswerCause(
            severity="EXCEPTION" if self.harm == THROWS else severity_of(names, self.harmful),
            title=title,
            summary=f"{parts[0]}{needs and f' (seen with {needs})'}: {details}",
            briefer=[brief, brief.replace(ONLY_LIVENESS, "").removesuffix(f"; {self._search()}")],
            rows=[*self._rows(), ("seen with", needs), ("harm", self._search())],
            steps=story(self.run, self.breach, self._marks()),
        )

    def _explanation(self) -> str:
        violation = self._violation
        if violation.property == TOTALITY:
            return crash_line(violation.explanation)
        if isinstance(violation, Stall) and violation.goal:
            return f"even after the faults have ended, {self._goal(violation.goal)}"
        return plain(violation.explanation)

    def _goal(self, goal: str) -> str:
        """The goal that a stalled run misses, with reads named as in its steps."""
        if (found := re.match(r"S(\d+) ", goal)) is None:
            return goal
        goal = re.sub(r"does not end (a read|read \d+)", r"never answers or refuses \1", goal)
        return with_names_of_reads(goal, self.run, int(found[1]))

    def _rows(self) -> Iterator[AnswerRow]:
        violation, rules = self._violation, self._rules
        if rules:
            yield rule_row(rules[0])
        elif violation.property != TOTALITY:
            yield "property", " ".join(statement_of(violation.property).split("\n\n")[0].split())
        if age := age_of(self.run.initial):
            yield "start", f"all servers begin in {age}"
        yield from (("also breaks", name) for name in rules[1:])
        if violation.property == TOTALITY:
            yield from (("output", it.strip()) for it in violation.explanation.splitlines()[1:])
        if isinstance(violation, Stall):
            yield "evidence", re.sub(r"^.*?, although ", "", violation.explanation)
            yield "at the end", _leadership(self.run)

    def _needs(self) -> str:
        needs = sorted(essential(frozenset(self.cost.needs))) if self.cost else ()
        words = {
            LEADER_WITHOUT_VOTE: "leader that is removed or demoted",
            OLD_CLUSTER: "high term or index",
        }
        return joined([f"a {words.get(each, each)}" for each in needs])

    def _search(self) -> str:
        """How far a worse consequence was looked for."""
        cost = self.cost
        if cost is None or self._violation.property in DAMAGE:
            return ""
        if cost.stopped_by is not None:
            return f"the search for harm did not finish: {cost.stopped_by}"
        found = "nothing worse" if self.harm else "no harm"
        return f"{found} found in {cost.steps:,} steps" if cost.steps else ""

    def _stuck(self, stall: Stall) -> str:
        last = self.run.moments[-1] if self.run.moments else None
        outcome = last.outcome if last and isinstance(last.action, Deliver) else None
        if outcome and " read" in stall.goal and not (outcome.messages or outcome.outputs):
            return "it does not answer, and there is still no progress"
        return "still no progress"

    def _marks(self) -> dict[int, str]:
        violation, breach, last = self._violation, self.breach, len(self.run.moments)
        if isinstance(violation, Stall):
            marks = {
                violation.begins
                + 1: "from here on there are no new faults, only requests of clients",
                last: self._stuck(violation),
            }
        elif violation.property == TOTALITY:
            marks = {last: "the server fails here"}
        elif violation.property in RULES_BY_ID:
            marks = {last: f"breaks {violation.property}: {plain(violation.explanation)}"}
        else:
            marks = {last: f"violates {violation.property}"}
        if breach is not None:
            marks[breach.action] = f"breaks {breach.rule.id}: {plain(str(breach.mismatch))}"
        return marks


def _leadership(run: AnyReplay) -> str:
    """Who leads at the end of a run, and with which members if they have changed."""
    leaders = [
        (state.current_term, node, state.log.members_at(state.log.last_index))
        for node, state in enumerate(run.last, start=1)
        if isinstance(state.role, Leader)
    ]
    if not leaders:
        return "no server leads"
    term, node, members = max(leaders, key=lambda each: each[0])
    return f"S{node} leads term {term}" + (f", with {members_text(members)}" if members else "")
