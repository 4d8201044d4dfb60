//! Turns the messages of a Raft library under test into text, and back.
//!
//! The checker raft-ref acts as the network. It holds each message in flight as a text, and
//! compares those texts, so equal messages must have equal encodings. An adapter can implement
//! `Node::encode` and `Node::decode` with the JSON functions. The kit sends the bytes in
//! hexadecimal.

use crate::protocol::adapter_error;
use serde::{Serialize, de::DeserializeOwned};

/// Encodes a value as JSON, with the keys of each map sorted. For a message that does not implement
/// `Serialize`, encode a tuple of its fields.
pub fn to_json(value: &impl Serialize) -> Vec<u8> {
    let sorted = serde_json::to_value(value).and_then(|mut value| {
        value.sort_all_objects();
        serde_json::to_vec(&value)
    });
    sorted.unwrap_or_else(|error| adapter_error(format!("to_json: {error}: use another encoding")))
}

/// Reverses [`to_json`].
pub fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> T {
    serde_json::from_slice(bytes).unwrap_or_else(|error| {
        adapter_error(format!("from_json: {error}: decode the type that to_json has got"))
    })
}

/// Appends bytes to a text, in hexadecimal.
pub fn push_hex(text: &mut String, bytes: &[u8]) {
    text.reserve(2 * bytes.len());
    for byte in bytes {
        for digit in [byte >> 4, byte & 15] {
            text.push(char::from(b"0123456789abcdef"[usize::from(digit)]));
        }
    }
}

/// Returns the bytes in a hexadecimal text, or `None` if it is malformed.
pub fn from_hex(text: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(text.len() / 2);
    for pair in text.as_bytes().chunks(2) {
        let digit = |slot: usize| char::from(*pair.get(slot)?).to_digit(16);
        bytes.push((16 * digit(0)? + digit(1)?) as u8);
    }
    Some(bytes)
}
