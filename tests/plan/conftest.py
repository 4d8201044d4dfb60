from tests.support.small_checks import shared_self_tests, small_checks  # noqa: F401
