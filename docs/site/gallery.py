"""Writes the pages of all mutants, all rules and the proof, without searching.

It replays the *kept* run, a stored counterexample, of each mutant and each rule that safety needs.
"""

from pathlib import Path

from model_check.pages.environment import rule_page, write_page
from model_check.pages.pages import MutantPage, gallery_templates, write_mutant_pages
from model_check.raft.most_general import most_general_steps
from model_check.raft.mutants.catalogue import MUTANTS
from model_check.raft.mutants.mutant import Mutant
from model_check.raft.runs.replays import run_of_mutant
from model_check.rules.necessity import NECESSITY
from model_check.rules.runs import run_without
from spec.monitor.checker import RuleChecker
from spec.monitor.run import rule_violations
from spec.rules import ALL_RULES


def kept_page(mutant: Mutant) -> MutantPage:
    """Return the page's data for the stored run. Tests compare it with `found_page`."""
    run = run_of_mutant(mutant)
    return MutantPage(
        mutant,
        "killed" if mutant.kind == "bug" else mutant.kind,
        run,
        is_shortest=run is not None and not mutant.eager and mutant.beam is None,
        is_auxiliary=run is not None and mutant.is_auxiliary,
    )


def write_gallery(site: Path) -> None:
    """Write the pages of all mutants, all rules and the proof into a site, from the kept runs.

    Raises:
        LookupError: if a kept run no longer leads to its violation.
        OSError: if a file cannot be written.
    """
    directory = site / "gallery"
    pages = gallery_templates(directory, site="../")
    write_mutant_pages(pages, [*map(kept_page, MUTANTS.values())], directory)
    write_page(pages, "rules", directory / "rules.html")
    write_page(pages, "proof_page", directory / "proof.html")
    for rule in ALL_RULES:
        run, breach = None if rule.serves_liveness else run_without(rule), None
        if run is not None:
            checker = RuleChecker(features=NECESSITY[rule.id].searches[0].features)
            broken = rule_violations(run.initial, most_general_steps(run.moments), checker)
            breach = next((each for each in broken if each.rule is rule), None)
        write_page(pages, "rule", site / rule_page(rule.id), rule=rule, run=run, breach=breach)
