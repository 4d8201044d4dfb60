"""An asynchronous disk, on which a write takes effect some steps after it was asked for."""
