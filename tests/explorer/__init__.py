"""Tests of `model_check.web.explorer`."""
