"""What a declined system call means for the verdict of a run."""

from errno import ENOSYS

import pytest

from tests.support.world_runs import WorldNotes, healthy

KINDS = {"unknown": {}, "optional": {"is_optional": True}, "harmless": {"is_harmless": True}}
ENDINGS = {
    "crash": lambda run: run.note("failure", server=1, kind="panic", message="boom"),
    "stall": lambda run: run.note("stall", key="no-commit", text="nothing is committed"),
    "loss": lambda run: run.read(1, None),
}


def declining(run, kind, call="inotify_init1"):
    return run.note("declined", server=1, call=call, program="store", errno=ENOSYS, **KINDS[kind])


def written(run):
    return run.write(1, "v0001").read(1, "v0001")


@pytest.mark.parametrize("kind", ["optional", "harmless"])
def test_a_pass_names_a_call_that_the_server_may_lack(tmp_path, kind):
    judged = declining(healthy(), kind).judged(tmp_path)
    assert (judged.found, judged.reasons) == ([], [])
    (warning,) = judged.world.warnings.values()
    assert "inotify_init1 of store" in warning


def test_other_calls_prevent_a_pass_and_one_setting_declares_them_all(tmp_path):
    run = declining(declining(healthy(), "unknown"), "unknown", "shmget")
    (reason,) = run.judged(tmp_path).reasons
    assert 'harmless_calls = {"inotify_init1": errno.ENOSYS, "shmget": errno.ENOSYS}' in reason


@pytest.mark.parametrize("ending", ENDINGS)
@pytest.mark.parametrize("is_at_start", [True, False])
@pytest.mark.parametrize("kind", KINDS)
def test_a_violation_is_a_finding_unless_the_call_may_explain_it(
    tmp_path, kind, is_at_start, ending
):
    run = WorldNotes()
    run = written(declining(run, kind)) if is_at_start else declining(written(run), kind)
    judged = ENDINGS[ending](run).judged(tmp_path)
    may_be_needed = kind == "optional" and not is_at_start and ending != "loss"
    if kind == "unknown" or may_be_needed:
        assert judged.found == []
        assert "inotify_init1" in judged.reasons[0]
        assert "That may be why" in judged.reasons[0]
    else:
        assert judged.reasons == []
        assert "inotify_init1" in judged.found[0].moments[0].text


def test_an_optional_call_may_explain_why_no_write_succeeds(tmp_path):
    judged = ENDINGS["stall"](declining(WorldNotes(), "optional")).judged(tmp_path)
    assert judged.found == []
    assert "nothing is committed" in judged.reasons[0]


def test_a_later_call_does_not_explain_a_finding(tmp_path):
    judged = declining(ENDINGS["loss"](written(WorldNotes())), "unknown").judged(tmp_path)
    assert judged.found
    assert "inotify_init1" not in str(judged.found)
