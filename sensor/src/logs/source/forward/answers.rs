//! Encodes the server's messages in MessagePack.

use rmp::encode::{self, ByteBuf};

/// Returns the confirmation that the cluster has a chunk's evidence: `{"ack": chunk}`.
pub(super) fn acknowledgement(chunk: &[u8]) -> Vec<u8> {
    let mut message = ByteBuf::new();
    let Ok(_) = encode::write_map_len(&mut message, 1);
    add_text(b"ack", &mut message);
    add_text(chunk, &mut message);
    message.into_vec()
}

/// Appends a text, which need not be UTF-8. Only its first 65,535 bytes are written.
pub(super) fn add_text(text: &[u8], message: &mut ByteBuf) {
    let length = u16::try_from(text.len()).unwrap_or(u16::MAX);
    let Ok(_) = encode::write_str_len(message, length.into());
    message.as_mut_vec().extend(text.iter().take(length.into()));
}
