"""The disk, the date and the toolchain under a Raft with goroutines, and its saved runs."""

import json
import shutil
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

import pytest

from model_check.building.go_overlay import RELEASES
from model_check.cli.main import run
from model_check.world.harness import FIRST_DATE
from tests.support.projects import git

pytestmark = pytest.mark.slow("goroutines")


EXAMPLE, ADAPTER = "raft-check/example.go", "raft-check/adapter.go"
FIRST = "conform", "--workers=1", "--depth=quick", "--stop-at-first"
IN_BOLT = """func (n *Node) store(int) {
	data, _ := json.Marshal(record{n.term, n.votedFor, 1, n.log[1:]})
	if err := n.file.Update(func(tx *bolt.Tx) error {
		bucket, err := tx.CreateBucketIfNotExists([]byte("raft"))
		if err != nil { return err }
		return bucket.Put([]byte("state"), data)
	}); err != nil { log.Fatal(err) }
}

func (n *Node) load(dir string) (err error) {
	if n.file, err = bolt.Open(filepath.Join(dir, "raft.db"), 0o600, nil); err != nil { return err }
	return n.file.View(func(tx *bolt.Tx) error {
		var r record
		if it := tx.Bucket([]byte("raft")); it != nil {
			err = json.Unmarshal(it.Get([]byte("state")), &r)
		}
		n.term, n.votedFor, n.log = r.Term, r.VotedFor, append(n.log, r.Entries...)
		return err
	})
}

"""
SECURE = """
var secure = sync.OnceValue(func() *tls.Config {
	pair, err := tls.LoadX509KeyPair("cert.pem", "key.pem")
	if err != nil { log.Fatal(err) }
	roots := x509.NewCertPool()
	roots.AddCert(pair.Leaf)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, ServerName: "raft"}
})

// Transport.
"""


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    (root := tmp_path / "project").mkdir()
    monkeypatch.chdir(root)
    git("init")
    assert run(["adapter", "new", "--lang", "go", "--threads", "--workflow"]) == 0


def edit(name, old, new):
    text = Path(name).read_text()
    assert old in text
    Path(name).write_text(text.replace(old, new, 1))


def said(capsys):
    return " ".join("".join(capsys.readouterr()).split())


def test_bolt_loses_its_database_only_under_bare_posix_which_the_finding_names(capsys):
    text = Path(EXAMPLE).read_text()
    edit(EXAMPLE, text[text.index("// store makes the") : text.index("// Transport.")], IN_BOLT)
    edit(EXAMPLE, '\t"bytes"\n', '\tbolt "go.etcd.io/bbolt"\n')
    for old, new in ('\t"fmt"\n', ""), ('\t"io"\n', ""), ("*os.File", "*bolt.DB"):
        edit(EXAMPLE, old, new)
    edit("raft-check/go.mod", "\nrequire ", "\nrequire go.etcd.io/bbolt v1.4.3\nrequire ")
    assert run([*FIRST]) == 0
    assert "bare POSIX" not in said(capsys)

    edit(ADAPTER, "DiskFaults:", "BarePOSIX: true, DiskFaults:")
    assert run([*FIRST, "--save-schedule=run.json"]) == 1
    assert "assumes bare POSIX" in said(capsys)
    assert run([*FIRST, "--baseline=accepted.toml", "--update-baseline"]) == 0

    # In the runs of 0.7.0, ReorderedWrites has meant bare POSIX.
    edit(ADAPTER, "BarePOSIX: true, ", "")
    assert run(["conform", "replay", "run.json"]) != 1
    edit("run.json", ' "disk_model": 4,\n', "")
    capsys.readouterr()
    assert run(["conform", "replay", "run.json"]) == 1
    assert "assumes bare POSIX" in said(capsys)


@pytest.mark.skipif(not shutil.which("openssl"), reason="needs openssl")
def test_a_certificate_made_now_for_one_day_is_valid():
    command = "openssl req -x509 -newkey ed25519 -nodes -days 1 -subj /CN=raft -keyout key.pem "
    command += "-out cert.pem -addext subjectAltName=DNS:raft"
    subprocess.run(command.split(), check=True)  # noqa: S603
    edit(EXAMPLE, "rpc.Accept(listener)", "rpc.Accept(tls.NewListener(listener, secure()))")
    edit(EXAMPLE, "rpc.NewClient(conn)", "rpc.NewClient(tls.Client(conn, secure()))")
    edit(EXAMPLE, '"errors"', '"errors"; "crypto/tls"; "crypto/x509"')
    edit(EXAMPLE, "\n// Transport.\n", SECURE)
    assert run(["adapter", "test"]) == 0


def test_a_saved_run_keeps_its_date_and_replaces_no_other(capsys, monkeypatch, tmp_path):
    edit(EXAMPLE, "err := n.file.Sync()", 'err := log.Output(1, "stored")')
    (temporary := tmp_path / "temporary").mkdir()
    monkeypatch.setenv("TMPDIR", str(temporary))
    monkeypatch.setattr("tempfile.tempdir", None)
    assert run([*FIRST, "--save-schedule=run.json"]) == 1
    assert "conform replay run.json" in said(capsys)
    saved = json.loads(Path("run.json").read_text())
    assert datetime.fromisoformat(saved["date"]).date() >= datetime.now(UTC).date()
    for date, shown in ("2031-05-06T00:00:00Z", "2031/05/06"), (None, f"{FIRST_DATE:%Y/%m/%d}"):
        other = {name: it for name, it in (saved | {"date": date}).items() if it is not None}
        Path("other.json").write_text(json.dumps(other))
        assert run(["conform", "replay", "other.json", "--verbose"]) == 1
        assert shown in said(capsys)
    assert not [*temporary.iterdir()]

    Path("runs").mkdir()
    assert run([*FIRST, "--save-schedule=runs/"]) == 1
    (first,) = Path("runs").glob("*.json")
    first.write_text("an earlier run")
    for _ in range(2):
        assert run([*FIRST, "--save-schedule=runs/"]) == 1
    assert first.read_text() == "an earlier run"
    assert len([*Path("runs").glob("*.json")]) == 2


MALFORMED = {
    '"kind":"power","servers":[]': 'item 1 (power) needs at least 1 in "servers"',
    '"kind":"reset","servers":[1]': "needs at least 2",
    '"kind":"write"': "needs at least 1",
    '"kind":"kill","servers":["1"]': "item 1 cannot be read",
    '"kind":"kill","servers":[1],"lats":5': 'unknown field "lats"',
    '"kind":"kill","servers":[1],"lasts":-5': "negative",
    '"kind":"delays","lasts":5': 'lacks "delays"',
    '"kind":"flood"': 'unknown kind "flood"',
    '"kind":"kill","x":' + "[" * sys.getrecursionlimit() * 100: "nested",
    '"kind":"kill",': "line 1",
}


def test_a_malformed_saved_run_is_refused_with_its_file_and_cause(capsys):
    head = '"format":"raft-ref run 1","finding":{"violates":"Totality","key":"","summary":""}'
    for fields, cause in MALFORMED.items():
        items = f'[{{"at":1,{fields}}}]'
        Path("bad.json").write_text(f'{{{head},"seed":0,"end":1000000000,"items":{items}}}')
        assert run(["conform", "replay", "bad.json"]) == 2
        text = said(capsys)
        assert "raft-ref: bad.json" in text
        assert cause in text


def test_the_workflow_pins_a_supported_go_and_a_failed_download_is_named(capsys, monkeypatch):
    assert f'go-version: "{RELEASES[-1]}"' in Path(".github/workflows/raft-ref.yml").read_text()
    monkeypatch.setenv("GOPROXY", "off")
    monkeypatch.setenv("GOTOOLCHAIN", "go1.27.0")
    assert run(["adapter", "test"]) == 2
    assert "cannot download the toolchain" in (text := said(capsys))
    assert "go1.27.0 for linux" in text
