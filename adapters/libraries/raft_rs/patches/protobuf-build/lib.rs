//! Stands in for protobuf-build 0.15.1, with which raft-rs's master generates its messages.
//!
//! That version compiles `protoc` from C++ for minutes, even if one is installed. Version 0.14.1,
//! which raft-rs 0.7.0 uses, has the same code generator, and ships `protoc` as a program.

pub use bundled::*;
