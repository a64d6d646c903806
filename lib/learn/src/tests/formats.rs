use super::*;

const HEADER: usize = 17;

#[test]
fn a_cut_damaged_foreign_or_oversized_model_file_is_refused() {
    let model = TRAINED.model.clone().with(3, 4000);
    let bytes = model.to_bytes();
    assert_eq!(Model::from_bytes(&bytes), Ok(model));
    let changed = |place: usize| [&bytes[..place], &[bytes[place] ^ 2], &bytes[place + 1..]].concat();
    for (file, error) in [
        (Vec::new(), FormatError::Foreign),
        (Batch::default().to_bytes(), FormatError::Foreign),
        (changed(8), FormatError::OtherMeasures(3)),
        (changed(5000), FormatError::Damaged),
        (bytes[..bytes.len() - 1].to_vec(), FormatError::Damaged),
        ([&bytes[..], &[0]].concat(), FormatError::Damaged),
        (bytes.repeat(20), FormatError::TooLarge(Model::MAX_BYTES)),
    ] {
        assert_eq!(Model::from_bytes(&file), Err(error));
    }
}

#[test]
fn a_forged_model_with_a_correct_checksum_scores_any_window() {
    let (original, mut random, mut ranked) = (TRAINED.model.to_bytes(), Random(1), 0);
    for _ in 0..200 {
        let mut bytes = original.clone();
        for _ in 0..500 {
            bytes[HEADER + random.below(original.len() - HEADER)] ^= u8::try_from(random.below(4)).unwrap();
        }
        let checksum = crc32c::crc32c(&bytes[HEADER..]);
        bytes[HEADER - 4..HEADER].copy_from_slice(&checksum.to_le_bytes());
        let Ok(model) = Model::from_bytes(&bytes) else { continue };
        let extreme =
            Window { vector: [u16::MAX; 32], tokens: (0..=255).collect(), day: Some([u16::MAX; 4]) };
        ranked += u32::from(model.score(&extreme) > model.score(&Window::default()));
        assert!(model.explain(&extreme).contains("usually"));
    }
    assert!(ranked > 50, "{ranked}");
}

#[test]
fn the_frames_around_a_torn_one_are_read() {
    let batch = Batch { samples: SAMPLES[..3].to_vec(), hours: vec![ScoredHour::default()], windows_seen: 9 };
    let frame = batch.to_bytes();
    for cut in 1..frame.len() {
        let file = [&frame, &frame[..cut], &frame].concat();
        let read: Vec<_> = read_frames(&file).map(Result::ok).collect();
        assert_eq!(read, [Some(batch.clone()), None, Some(batch.clone())]);
    }
}

#[test]
fn the_largest_batch_is_accepted_and_foreign_tokens_are_not() {
    let window = Window { vector: [u16::MAX; 32], tokens: vec![95; 64], day: Some([u16::MAX; 4]) };
    let sample = Sample { minute: !0, address: !0, network: !0, window };
    let hour = ScoredHour { version: !0, hour: !0, addresses: !0, highest: vec![(!0, !0); 8] };
    let mut batch = Batch {
        samples: vec![sample; Batch::MAX_SAMPLES],
        hours: vec![hour; Batch::MAX_HOURS],
        windows_seen: !0,
    };
    assert_eq!(Batch::from_bytes(&batch.to_bytes()).as_ref(), Ok(&batch));
    for tokens in [vec![96], vec![0; 65]] {
        batch.samples[0].window.tokens = tokens;
        assert_eq!(Batch::from_bytes(&batch.to_bytes()), Err(FormatError::Damaged));
    }
}

#[test]
fn a_pool_keeps_the_same_samples_in_any_order() {
    let kept = |minutes: Vec<u32>| {
        let mut pool = Pool::default();
        pool.add(minutes.into_iter().map(|minute| Sample { minute, ..Sample::default() }).collect());
        pool.into_samples()
    };
    let forwards = kept((0..120_000).collect());
    assert_eq!(Progress::of(&forwards), Progress { windows: 100_000, hours: 1667 });
    assert!(forwards == kept((0..120_000).rev().collect()));
}
