from tests.stepped.conftest import _small, all_recorded_runs, conversations, real_processes  # noqa: F401
