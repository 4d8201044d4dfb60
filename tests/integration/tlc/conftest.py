import pytest


@pytest.fixture(autouse=True)
def _quick_compiler(monkeypatch):
    """These searches end before Java's optimizing compiler has paid for itself."""
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")
