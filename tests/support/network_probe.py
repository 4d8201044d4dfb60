"""Builds and runs the Go program that tests the network of the kit for goroutines."""
# ruff: noqa: S603, S607 - go, and the program that it has built

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from model_check.building.go_overlay import KIT, make_overlay
from model_check.wire.files import check_wire_file

SOURCE = Path(__file__).parents[1] / "integration" / "goroutines" / "network_probe"


@dataclass
class Probe:
    binary: Path

    def output(self, *arguments, given=None):
        command = [self.binary, *map(str, arguments)]
        done = subprocess.run(command, input=given, capture_output=True, text=True, timeout=300)
        assert done.returncode == 0, done.stderr
        return done.stdout.splitlines()

    def printed(self, scenario, seed=1):
        """The lines that the servers print, and the refusals."""
        lines = self.output(scenario, seed)
        return [line for line in lines if not line.startswith(("{", "undecoded:"))]

    def judge(self, protocol, seed=1, bug=""):
        """The verdict on the wire of the scripted Raft, and the other lines."""
        lines, wire = self.output(protocol, seed, bug), self.binary.with_name("wire.jsonl")
        wire.write_text("".join(f"{line}\n" for line in lines if line.startswith("{")))
        return check_wire_file(wire), [line for line in lines if not line.startswith("{")]

    def broken_rules(self, protocol, bug):
        return {finding.rule for finding in self.judge(protocol, bug=bug)[0].findings}


def build_probe(place, *flags):
    root = Path(subprocess.check_output(["go", "env", "GOROOT"], text=True).strip())
    overlay = make_overlay(root, place, [KIT])
    flags = ("-buildvcs=false", "-trimpath", overlay.write(place / "overlay.json"), *flags)
    command = ["go", "build", *flags, "-o", place / "probe", "."]
    subprocess.run(command, cwd=SOURCE, env=os.environ | overlay.environment, check=True)
    return Probe(place / "probe")
