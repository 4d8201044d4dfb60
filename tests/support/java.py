"""Compiles and runs Java programs against the build of a shipped library."""

import os
import subprocess
from pathlib import Path

from model_check.building.maven import Maven
from tests.support.libraries import adapter_command


def output_of(tool: str, *arguments: str | Path) -> str:
    command = [Maven.find_tool(tool), *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def compiled(library: str, sources: Path, output: Path, checkout: Path | None = None) -> str:
    """Compile without a warning, and return the class path."""
    command = adapter_command(library, checkout)
    paths = f"{output}{os.pathsep}{command[command.index('-cp') + 1]}"
    output_of("javac", "-Xlint:all", "-Werror", "-cp", paths, "-d", output, *sources.glob("*.java"))
    return paths
