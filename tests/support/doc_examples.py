"""The manual's examples: how to find them, run them, and compare their output with the page."""

import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from tests.support.markdown import FENCED, README
from tests.support.paths import ROOT

TAKES_LONG = ("raft-ref conform -- ", "raft-ref cluster ")
FIRST, _ = re.findall(r"^    (python3 -m venv .*)$", README.read_text("utf-8"), re.MULTILINE)
EXIT_CODES = {
    verdict: int(code)
    for code, verdicts in re.findall(
        r"^\| (\d) \| (`.*?`) \|", (ROOT / "docs/reference/commands.md").read_text("utf-8"), re.M
    )
    for verdict in re.findall(r"`(.*?)`", verdicts)
}
"""By verdict, as the reference promises."""


class Change(NamedTuple):
    """A change of the core that a page asks for."""

    function: str
    path: str
    result: str


CHANGE = re.compile(r"Make\s+`(\w+)`\s+in\s+`([\w/]+\.py)`\s+return\s+`(\w+)`")


class Shown(NamedTuple):
    """A command, what a page shows of its output, and the change of the core that comes before."""

    command: str
    lines: tuple[str, ...]
    change: Change | None = None

    @property
    def takes_long(self) -> bool:
        return self.command.startswith(TAKES_LONG)

    @property
    def needs_shell(self) -> bool:
        """Whether it is more than a short call of the unchanged ``raft-ref`` with literal words."""
        is_plain = re.fullmatch(r"raft-ref ([\w ./:=,+@-]|'[^']*')*", self.command)
        return not is_plain or self.takes_long or self.change is not None

    @property
    def exit_code(self) -> int:
        verdicts = (line.partition(":")[0] for line in self.lines)
        return next((EXIT_CODES[each] for each in verdicts if each in EXIT_CODES), 0)

    def problem(self, done: subprocess.CompletedProcess[str]) -> str:
        """How the result of the command differs from the page; empty if it does not."""
        wrong = [f"lacks: {line}" for line in differences(self.lines, done.stdout)]
        if done.returncode != self.exit_code:
            wrong.append(f"exit code {done.returncode}, not {self.exit_code}")
        return "\n".join((f"$ {self.command}", done.stdout, done.stderr, *wrong)) if wrong else ""


class Code(NamedTuple):
    """Python, as a script or as a session of the interpreter."""

    text: str
    takes_long: bool = False


def examples(page: Path) -> Iterator[Shown | Code]:
    """The commands and the Python of a page, in their order. A change of the core is in force up to
    the next heading."""
    for section in re.split(r"^(?=#+ )", page.read_text("utf-8"), flags=re.MULTILINE):
        asked = CHANGE.search(section)
        for block in FENCED.finditer(section):
            _, language, text = block.groups()
            if language == "python":
                yield Code(text)
            elif text.startswith("$ "):
                is_changed = asked is not None and asked.start() < block.start()
                change = Change(*asked.groups()) if asked and is_changed else None
                yield from (shown(part, change) for part in re.split(r"^\$ ", text, flags=re.M)[1:])


def shown(text: str, change: Change | None) -> Shown:
    command, _, output = text.replace("\\\n", " ").partition("\n")
    lines = tuple(line for line in output.splitlines() if line.strip())
    return Shown(" ".join(command.split()), lines, change)


TIMING = re.compile(r"([\d,.]+ (?:s\b|states/s|workers?\b|runs a minute))")


def pattern(line: str) -> str:
    """A line of a page, as it appears where it is run."""
    parts = []
    for part in TIMING.split(collapsed(line)):
        if TIMING.fullmatch(part):
            unit = part.partition(" ")[2].removesuffix("s") if "worker" in part else None
            parts.append(rf"[\d,.]+ {f'{unit}s?' if unit else re.escape(part.partition(' ')[2])}")
        else:
            parts.append(re.escape(part).replace(r"\.\.\.", ".*?"))
    return "".join(parts)


def collapsed(text: str) -> str:
    """Without what is a matter of width."""
    return " ".join(text.replace("┃", "│").split())


def differences(lines: tuple[str, ...], output: str) -> list[str]:
    """The lines of which there is nothing like in what is left of the output."""
    position, missing, text = 0, [], collapsed(output)
    for line in lines:
        match = re.compile(pattern(line)).search(text, position)
        if match is None:
            missing.append(line)
        else:
            position = match.end()
    return missing


def with_path(*directories: Path) -> dict[str, str]:
    of_tests = "NUMBA_CACHE_DIR", "RAFT_REF_VERBOSE"
    kept = {name: value for name, value in os.environ.items() if name not in of_tests}
    return kept | {"PATH": os.pathsep.join([*map(str, directories), os.environ["PATH"]])}


def run(command: str, clone: Path, environment: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Run a command as a shell does there."""
    done = subprocess.run(  # noqa: S602 - as it is written
        command,
        shell=True,
        executable="/bin/bash",
        cwd=clone,
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert "Traceback" not in done.stderr, done.stderr
    return done
