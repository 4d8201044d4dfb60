"""Searches for lasting faults that stall a healthy majority: `search` tries the `scenarios`, each
with a phase of `model_check.simulator.healing.lasting`."""
