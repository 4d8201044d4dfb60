"""A limit that the user's class leaves to the checker is a setting, which runs draw."""

import pytest

from tests.aio.driver import AdapterError, driving_source

pytestmark = pytest.mark.expensive

LIMITED = """
class Mine(Calls):
    async def start(self):
        print("limit", self.limit({arguments}))
        await super().start()
"""
LATE = """
class Mine(Calls):
    def propose(self, command):
        if command == "late":
            self.limit("page", 1, 8)
        return super().propose(command)
"""


def test_a_limit_is_declared_and_has_the_value_of_the_run(tmp_path):
    source = LIMITED.format(arguments="'batch entries', 2, 20")
    output = tmp_path / "output"
    with driving_source(tmp_path, source) as driver:
        (setting,) = driver.init(output=str(output))["settings"]
        assert (setting["option"], setting["default"]) == ("raft.limit.batch_entries", "20")
        assert setting["draw"] == ["2", "2", "4", "6", "10", "20", "20"]
        driver.init(output=str(output), **{setting["option"]: "4"})
        with pytest.raises(AdapterError, match="is 'many': give a whole number"):
            driver.init(**{setting["option"]: "many"})
    values = [line for line in output.read_text().splitlines() if line.startswith("limit")]
    assert (values[0], values[-1]) == ("limit 20", "limit 4")


@pytest.mark.parametrize(
    ("arguments", "advice"), [("'', 1, 2", "give a name"), ("'page', 9, 8", "least <= usual")]
)
def test_wrong_arguments_are_refused(tmp_path, arguments, advice):
    with (
        driving_source(tmp_path, LIMITED.format(arguments=arguments)) as driver,
        pytest.raises(AdapterError, match=advice),
    ):
        driver.init()


def test_a_limit_that_the_trial_has_not_met_is_refused(tmp_path):
    with driving_source(tmp_path, LATE) as driver:
        driver.init()
        with pytest.raises(AdapterError, match=r"call it in start\(\)"):
            driver.event("propose", 1, command="late")
