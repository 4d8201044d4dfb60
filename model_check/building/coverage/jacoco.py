"""Measures with JaCoCo which lines of a Java Raft library ``raft-ref conform --coverage`` runs.

The checker drives the library through many processes of an *adapter*. `JacocoMeter` starts each
with JaCoCo's agent, and merges their data into one XML report. It then cuts that down to the
*protocol code*: the Raft itself, without test helpers and transports. `meter` has the interface.
"""

from collections.abc import Sequence
from pathlib import Path
from xml.etree import ElementTree

from model_check.building.coverage.formats import CoverageFile
from model_check.building.coverage.meter import ToolMeter
from model_check.building.maven import JACOCO_AGENT, JACOCO_CLI, SOURCES, Maven


class JacocoMeter(ToolMeter):
    """Runs the adapter with JaCoCo's agent, whose data ``CoverageOutput.java`` saves before each
    reply. The agent itself would save only at a normal exit, but the checker kills adapters."""

    @property
    def _built(self) -> Path:
        return Maven.build_of(self.build.command)

    def start(self) -> Sequence[str]:
        """Return a command that keeps a file of execution data for its process."""
        java, *arguments = self.build.command
        folders = {
            file.removeprefix(f"{SOURCES}/").rpartition("/")[0] for file in self.build.table.sources
        }
        classes = ":".join(f"{folder.replace('/', '.')}.*" for folder in sorted(folders) if folder)
        agent = f"-javaagent:{self._built / JACOCO_AGENT}=output=none,includes={classes}"
        return java, agent, f"-Draftref.coverage={self.directory}", *arguments

    def read(self) -> CoverageFile:
        """Return the report, which names files by their packages."""
        data = (path.name for path in self.directory.glob("*.exec"))
        options = "--classfiles", self._built / Maven.program, "--name", self.title
        tool = self.build.command[0], "-jar", self._built / JACOCO_CLI
        self.run(*tool, "report", *data, *options, "--xml", "report.xml")
        return self.restricted((self.directory / "report.xml").read_text("utf-8"))

    def restricted(self, xml: str) -> CoverageFile:
        """Return the part of a report that is about the protocol code."""
        report = ElementTree.fromstring(xml)  # noqa: S314 - JaCoCo has just written it
        for session in report.findall("sessioninfo"):
            report.remove(session)
        for package in report.findall("package"):
            for source in package.findall("sourcefile"):
                self._restrict_file(report, package, source)
            if package.find("sourcefile") is None:
                report.remove(package)
        # The attribute "ci" is the number of covered instructions.
        hits = [line.get("ci") != "0" for line in report.iter("line")]
        text = xml[: xml.index("<report")] + ElementTree.tostring(report, "unicode")
        return CoverageFile(f"{text}\n", sum(hits), len(hits))

    def _restrict_file(
        self, report: ElementTree.Element, package: ElementTree.Element, source: ElementTree.Element
    ) -> None:
        """Remove the lines and methods of the file ``source`` that are no protocol code, and
        correct the counters."""
        file = f"{SOURCES}/{package.get('name')}/{source.get('name')}"
        classes = package.findall(f"class[@sourcefilename='{source.get('name')}']")
        for line in source.findall("line"):
            if not self.is_protocol_code(file, int(line.attrib["nr"])):
                source.remove(line)
        if source.find("line") is None:
            _subtract(source, [package, report])
            for part in (source, *classes):
                package.remove(part)
            return
        for owner in classes:
            for method in owner.findall("method"):
                if not self.is_protocol_code(file, int(method.get("line", 0))):
                    _subtract(method, [owner, source, package, report])
                    owner.remove(method)


def _subtract(part: ElementTree.Element, wholes: Sequence[ElementTree.Element]) -> None:
    """Subtract the counters of ``part`` from those of the ``wholes`` that include it."""
    for counter in part.findall("counter"):
        for whole in wholes:
            for total in whole.findall(f"counter[@type='{counter.get('type')}']"):
                for name in ("missed", "covered"):
                    total.set(name, str(int(total.attrib[name]) - int(counter.attrib[name])))
