import pytest

from tests.integration.goroutine_files.programs import build


@pytest.fixture(scope="package")
def program(tmp_path_factory):
    return build(tmp_path_factory.mktemp("files"))
