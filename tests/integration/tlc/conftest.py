import pytest

from tests.support.slow import is_slow


@pytest.fixture(autouse=True)
def _quick_compiler(request, monkeypatch):
    """These searches end before Java's optimizing compiler has paid for itself."""
    if not is_slow(request):
        monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")
