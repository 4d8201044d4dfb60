"""The election timer, for servers that report it (``spec/formats/adapter_protocol.md``)."""
