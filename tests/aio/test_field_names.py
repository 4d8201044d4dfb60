"""The kit and the checks of recordings read a field's name alike."""

import re

import pytest

from raft_ref.support.field_names import ROLES, USUAL_NAMES

KINDS = {
    "vote": ["last_log_index", "last_log_term"],
    "append": ["prev_log_index", "prev_log_term", "entries", "leader_commit"],
    "snapshot": ["last_included_index", "last_included_term"],
    "append reply": ["success", "match_index"],
}


@pytest.mark.parametrize("kind", KINDS)
def test_no_usual_name_has_only_another_role_in_a_recording(kind):
    for role in "term", *KINDS[kind]:
        key = role.removeprefix("leader_")
        for name in USUAL_NAMES[role]:
            fitting = [
                other
                for other, field in ROLES[kind].items()
                if field.type is ROLES[kind][key].type
                and any(re.fullmatch(pattern, name) for pattern in field.patterns)
            ]
            assert not fitting or key in fitting, name
