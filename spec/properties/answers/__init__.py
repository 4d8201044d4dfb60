"""What clients are told about their writes: the property, and the history that it keeps."""
