"""Our own checkout of the Raft lab, laid out as in each of the course's years."""

import re
import shutil

from tests.support.paths import ROOT

CHECKOUT = ROOT / "tests/world/checkout"

PLANTED = {
    "commits-old-term": {"COMMIT-CURRENT-TERM"},
    "matches-own-log": {"COMMIT-QUORUM"},
    "counts-old-votes": {"ELECT-QUORUM"},
    "always-truncates": {
        "FOLLOWER-SPLICE-CONFLICT",
        "RESTART-LOG",
        "SNAPSHOT-KEEPS",
        "VOTE-UP-TO-DATE",
    },
    "forgets-vote": {"RESTART-VOTE"},
}
"""By the value of BUG, the rules of which one must be named."""


def replace_in(path, old, new):
    text = path.read_text("utf-8")
    assert old in text, (path, old)
    path.write_text(text.replace(old, new), "utf-8")


def line_of(text, path=CHECKOUT / "src/raft/raft.go"):
    (number,) = (n for n, line in enumerate(path.read_text().splitlines(), 1) if text in line)
    return number


def contents(directory):
    return {each: each.is_file() and each.read_bytes() for each in directory.rglob("*")}


def laid_out(layout, directory):
    """Returns the directory of the Raft."""
    src = shutil.copytree(CHECKOUT, directory) / "src"
    rpc = {"gopath": "labrpc", "relative": "../labrpc", "moved": "example.org/me/src/labrpc"}
    if layout in rpc:
        (src / "go.mod").unlink()
        for name in ("raft.go", "harness.go"):
            replace_in(src / "raft" / name, "course/labrpc", rpc[layout])
    if layout == "gopath":  # which had no snapshots
        replace_in(src / "raft/harness.go", "raft.Snapshot(each.CommandIndex, image)", "_ = image")
    return _with_tester(src) if layout == "tester" else src / "raft"


def _with_tester(src):
    """The persister is in a tester that needs a module, and Make returns an interface."""
    raft = (src / "raft").rename(src / "raft1")
    (src / "tester1").mkdir()
    persister = (raft / "persister.go").rename(src / "tester1/persister.go")
    replace_in(persister, "package raft", "package tester")
    (src / "tester1/draw.go").write_text(
        'package tester\nimport ("os"; "os/signal"; "github.com/anishathalye/porcupine")\n'
        "var marks []porcupine.Annotation\n"
        "func init() { signal.Notify(make(chan os.Signal, 1), os.Interrupt) }\n"
        "func Annotate(tag, text, details string) {}\n"
    )
    for path in (raft / "raft.go", raft / "harness.go"):
        text = re.sub(r"\b(Make)?Persister\b", r"tester.\g<0>", path.read_text("utf-8"))
        path.write_text(text.replace('"course/labrpc"', '"course/labrpc"; "course/tester1"'))
    api = "interface { Start(interface{}) (int, int, bool); Snapshot(int, []byte); Kill() }"
    replace_in(raft / "raft.go", "ApplyMsg) *Raft {", 'ApplyMsg) API { tester.Annotate("", "", "")')
    replace_in(raft / "raft.go", "type Entry ", f"type API {api}; type Entry ")
    replace_in(raft / "harness.go", "*Raft", "API")
    return raft
