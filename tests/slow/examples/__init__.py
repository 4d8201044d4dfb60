"""The kit adapters in ``docs/examples``, on releases of their libraries."""
