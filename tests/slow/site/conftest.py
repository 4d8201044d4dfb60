"""The fixtures for a browser."""

from tests.integration.site.conftest import browser, page

__all__ = ["browser", "page"]
