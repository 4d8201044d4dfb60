"""Tests of `model_check.recorded.wire`."""
