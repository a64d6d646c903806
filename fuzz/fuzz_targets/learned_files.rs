//! Reads any bytes as a model and as samples, also behind a valid checksum. What is accepted can be used and written again.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;
use netguard_learn::{Batch, Model, Window, read_frames};

fn framed(mark: &[u8], body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(body.len()).unwrap_or_default();
    [mark, &[1], &length.to_le_bytes(), &crc32c::crc32c(body).to_le_bytes(), body].concat()
}

fuzz_target!(|input: &[u8]| {
    for model in [input, &framed(b"NGmodel1", input)].into_iter().flat_map(Model::from_bytes) {
        for (value, token) in [(0, 0), (500, 7), (u16::MAX, 95)] {
            let window = Window { vector: [value; 32], tokens: vec![token; 64], day: Some([value; 4]) };
            let _ = (model.score(&window), model.explain(&window));
        }
        assert_eq!(Model::from_bytes(&model.to_bytes()), Ok(model));
    }
    for batch in [input, &framed(b"\xffNGsamp1", input)].into_iter().flat_map(read_frames).flatten() {
        assert_eq!(Batch::from_bytes(&batch.to_bytes()), Ok(batch));
    }
});
