"""Adds to the verdict on a library the places in its source at which to look for each cause."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from model_check.cli.output import live_status
from model_check.libraries.build import TOOLCHAINS
from model_check.libraries.catalogue import LibraryChoice, LibraryError, choice_of
from model_check.libraries.locating.locator import FindingLocator
from model_check.oracle.adapter.process import AdapterFailed
from model_check.present.text.conform_answer import explained_finding, worst_findings
from model_check.present.text.notes import Note
from model_check.present.text.verdict_text import VerdictText


def located(text: VerdictText, base: tuple[str, ...] | None = None) -> VerdictText:
    """Return ``text`` with the location of each cause, or with a note on why one is missing.

    ``base`` is the command of the adapter that ``--against`` has built.
    """
    choice = choice_of(text.setup.adapter)
    if choice is None or not text.findings:
        return text
    locator = FindingLocator(choice.library, replace(text.setup, base=None, baseline=()), base)
    try:
        with live_status("locating the findings in the library's source"):
            folder, worst = package_folder(choice), worst_findings(text)
            costed = (text.costed[index] for index in worst)
            causes = {
                cause: (finding.run, explained_finding(text, finding, cost).breach)
                for cause, (finding, cost) in enumerate(costed, start=1)
                if finding.run.moments
            }
            for location in locator.locate(causes):
                index = worst[location.cause - 1]
                text = replace(text, located={**text.located, index: location.below(folder)})
    except (LibraryError, AdapterFailed, OSError, KeyboardInterrupt) as error:
        note = Note(f"not all causes were located in the source: {str(error) or 'interrupted'}")
        return replace(text, remarks=(*text.remarks, note))
    return text


def package_folder(choice: LibraryChoice) -> Path:
    """Return the path of the library's package from the root of its checkout.

    That is the root of the Git repository if there is one, as GitHub's annotations need.
    """
    if choice.source is None:
        return Path()
    source = Path(choice.source).resolve()
    root = next(
        (folder for folder in (source, *source.parents) if (folder / ".git").exists()), source
    )
    return (
        TOOLCHAINS[choice.library.language].find_package(choice.library, source).relative_to(root)
    )
