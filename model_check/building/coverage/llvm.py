"""Measures with LLVM which lines of a Rust Raft library ``raft-ref conform --coverage`` runs.

The library is built with ``-C instrument-coverage``, and the checker drives it through many
processes of an *adapter*. `LlvmMeter` merges their counters into LCOV, and cuts that down to the
*protocol code*: the Raft itself, without test helpers and transports. `meter` has the interface.
"""

import os
import re
import shutil
from collections import Counter, defaultdict
from collections.abc import Sequence
from pathlib import Path

from model_check.building.cargo import Cargo
from model_check.building.coverage.formats import CoverageFile, lcov_file
from model_check.building.coverage.meter import ToolMeter
from model_check.building.errors import TargetError
from model_check.building.processes import run_tool
from model_check.building.stacks import library_file


class LlvmMeter(ToolMeter):
    """Runs ``llvm-profdata`` and ``llvm-cov`` on the profiles of an instrumented build."""

    @classmethod
    def find_tools(cls) -> Sequence[str]:
        """Return the paths of ``llvm-profdata`` and ``llvm-cov`` in the version of rustc's LLVM.

        Raises:
            TargetError: if one is missing.
        """
        rustc = Cargo.find_tool("rustc")
        major = _llvm_major(rustc, "-vV")
        of_rustup = Path(_printed(rustc, "--print=target-libdir").strip()).parent / "bin"
        tools = []
        for name in ("llvm-profdata", "llvm-cov"):
            chosen = os.environ.get(name.upper().replace("-", "_"))
            names = [chosen] if chosen else [str(of_rustup / name), f"{name}-{major}", name]
            paths = map(os.path.abspath, filter(None, map(shutil.which, names)))
            path = next((path for path in paths if _llvm_major(path, "--version") == major), None)
            if path is None:
                raise TargetError(
                    f"--coverage needs {name} of LLVM {major}, which rustc uses"
                    f"{f', and {chosen} is not that' if chosen else ''}: run rustup component add "
                    "llvm-tools, or set LLVM_PROFDATA and LLVM_COV to the paths of the two tools"
                )
            tools.append(path)
        return tools

    def start(self) -> Sequence[str]:
        """Return a command whose counters are mapped (``%c``) to one of 8 shared files."""
        return "env", f"LLVM_PROFILE_FILE={self.directory}/%c%8m.profraw", *self.build.command

    def read(self) -> CoverageFile:
        """Return LCOV with absolute paths, in the checkout or in Cargo's copy of the release."""
        profdata, cov = self.find_tools()
        profiles = self.directory.glob("*.profraw")
        # A process that is killed as it starts may leave a partial file, which has no counts yet.
        self.run(profdata, "merge", "--sparse", "--failure-mode=all", "-o", "merged", *profiles)
        options = "--format=lcov", "--skip-functions", "--instr-profile=merged"
        return self.restricted(self.run(cov, "export", *options, self.build.command[0]))

    def restricted(self, lcov: str) -> CoverageFile:
        """Return the part of ``lcov`` that is about the protocol code."""
        # A file has a record for the library, and one for its generic code in the adapter.
        by_file = defaultdict[str, Counter[int]](Counter)
        for path, record in re.findall(r"(?ms)^SF:(.*?)\n(.*?)^end_of_record", lcov):
            file = library_file(self.build.table, path)
            for line, count in re.findall(r"(?m)^DA:(\d+),(\d+)", record):
                if self.is_protocol_code(file, int(line)):
                    by_file[file][int(line)] += int(count)
        return lcov_file(by_file, self.build.table, self.build.root)


def _printed(*command: str) -> str:
    # Run in /, since a rust-toolchain file in the current directory could select another compiler
    # than the build has used.
    return run_tool(command, Path("/"), os.environ)[1]


def _llvm_major(*command: str) -> str:
    found = re.search(r"LLVM version:? (\d+)", _printed(*command))
    return found[1] if found else "unknown"
