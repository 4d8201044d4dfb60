from tests.stepped.conftest import (  # noqa: F401
    _small,
    all_recorded_runs,
    conversations,
    real_processes,
)
