"""Tests of `model_check.wiretap`."""
