//! Compresses texts in the gzip format (RFC 1952). Compressors are used again, since a new one clears 300 KiB of memory: more work than
//! compressing a page.

use flate2::{Compress, Compression, Crc, FlushCompress, Status};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Compressors that are kept for the next texts: `netguard run` answers requests in several threads.
const MAX_IDLE: usize = 2;
/// A gzip header without a name and a time: deflate, the fastest level, an unknown system.
const HEADER: [u8; 10] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 4, 255];

/// Returns the compressors that are not in use.
fn idle() -> MutexGuard<'static, Vec<Compress>> {
    static IDLE: Mutex<Vec<Compress>> = Mutex::new(Vec::new());
    // No code that holds the lock can panic.
    IDLE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Keeps a compressor for the next text, unless there are enough.
fn keep(mut compressor: Compress) {
    compressor.reset();
    let mut kept = idle();
    if kept.len() < MAX_IDLE {
        kept.push(compressor);
    }
}

/// Compresses a text. Returns `None` if that would not make it shorter.
pub(super) fn gzip(plain: &[u8]) -> Option<Vec<u8>> {
    let kept = idle().pop();
    let mut compressor = kept.unwrap_or_else(|| Compress::new(Compression::fast(), false));
    let mut packed = Vec::with_capacity(plain.len());
    packed.extend_from_slice(&HEADER);
    // `compress_vec` never grows the vector, so output that exceeds its capacity ends without `StreamEnd`.
    let status = compressor.compress_vec(plain, &mut packed, FlushCompress::Finish);
    keep(compressor);
    if !matches!(status, Ok(Status::StreamEnd)) {
        return None;
    }
    let mut checksum = Crc::new();
    checksum.update(plain);
    packed.extend_from_slice(&checksum.sum().to_le_bytes());
    packed.extend_from_slice(&checksum.amount().to_le_bytes());
    // The body stays in memory until the client has read it, so its spare capacity is freed.
    packed.shrink_to_fit();
    (packed.len() < plain.len()).then_some(packed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::read::GzDecoder;
    use std::io::Read as _;

    #[test]
    fn each_text_is_complete_although_the_compressors_are_used_again() {
        for words in [30_000, 100, 4_000] {
            let text: String = (0..words).map(|number| format!("{number:09} ")).collect();
            let packed = gzip(text.as_bytes()).unwrap();
            let mut plain = String::new();
            GzDecoder::new(&*packed).read_to_string(&mut plain).unwrap();
            assert_eq!(plain, text);
            let random: Vec<u8> = (0..5_000).map(|_| rand::random()).collect();
            assert_eq!(gzip(&random), None, "it would become longer");
        }
    }
}
