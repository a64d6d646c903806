use super::*;

/// Returns the windows of an address that sweeps in these minutes.
fn sweeps(address: u64, minutes: std::ops::Range<u32>) -> Vec<Sample> {
    minutes
        .map(|minute| Sample { minute, address, network: 9, window: Behaviour::Sweep.window(minute.into()) })
        .collect()
}

#[test]
fn the_same_samples_and_seed_give_the_same_bytes_in_any_order() {
    let reversed = train(SAMPLES.iter().rev().cloned().collect(), Training::new(1)).unwrap();
    assert_eq!(reversed, *TRAINED);
    assert!(reversed.model.to_bytes() == TRAINED.model.to_bytes());
    let other =
        train(SAMPLES.clone(), Training { previous: Some(&TRAINED.model), ..Training::new(2) }).unwrap();
    assert_ne!(other.model, TRAINED.model);
    assert_eq!((other.data_digest, other.needs_operator), (TRAINED.data_digest, false));
}

#[test]
fn all_models_stand_beside_a_simple_rule() {
    let [models @ .., rule] = &TRAINED.figures[..] else { panic!() };
    let used: Vec<_> = models.iter().map(|figures| (figures.name.as_str(), figures.used)).collect();
    assert_eq!(
        used,
        [("together", true), ("forest", true), ("autoencoder", true), ("chain", true), ("lstm", false)]
    );
    assert!(models.iter().all(|figures| figures.auc > 0.9), "{models:?}");
    assert!(rule.name.starts_with("rule: ") && rule.auc < models[0].auc, "{rule:?}");
    assert!(TRAINED.model.recall_at(TRAINED.model.threshold()) > 0.9);
}

#[test]
fn a_model_that_is_no_better_than_chance_has_no_vote() {
    let mut samples = SAMPLES.clone();
    let random = &mut Random(7);
    // Planting adds nothing new to sequences that are planted already, or random.
    for sample in &mut samples {
        let behaviour = Behaviour::ALL[random.below(Behaviour::ALL.len())];
        sample.window.tokens = behaviour.plant(&sample.window, random).tokens;
        if random.below(2) == 0 {
            sample
                .window
                .tokens
                .fill_with(|| u8::try_from(random.below(crate::measures::ALPHABET.into())).unwrap());
        }
    }
    let figures = train(samples, Training::new(1)).unwrap().figures;
    let used: Vec<_> = figures.iter().filter(|it| it.used).map(|it| it.name.as_str()).collect();
    assert_eq!(used, ["together", "forest", "autoencoder"], "{figures:?}");
}

#[test]
fn a_nightly_backup_raises_no_alarm_and_hides_no_attack() {
    for minute in 10 * 1440 + 120..10 * 1440 + 140 {
        assert!(!is_alarming(&TRAINED.model, &made_up::ordinary(0, minute)), "{minute}");
    }
    for behaviour in Behaviour::ALL {
        let during_backup = behaviour.plant(&made_up::ordinary(0, 125), &mut Random(1));
        assert!(is_alarming(&TRAINED.model, &behaviour.window(1)), "{behaviour:?}");
        // A further transfer or a few small flows vanish beside a backup.
        let vanishes = matches!(behaviour, Behaviour::Upload | Behaviour::Beacon);
        assert!(vanishes || is_alarming(&TRAINED.model, &during_backup), "{behaviour:?}");
    }
}

#[test]
fn addresses_with_other_evidence_teach_nothing() {
    let samples = [SAMPLES.clone(), sweeps(99, 0..4000)].concat();
    let trained =
        train(samples, Training { excluded: &|address, _| address == 99, ..Training::new(1) }).unwrap();
    assert_eq!(trained, Trained { left_out: TRAINED.left_out + 4000, ..TRAINED.clone() });
}

#[test]
fn one_address_gives_1_percent_and_an_outside_network_2() {
    let fleet = made_up::fleet(200, 0..4, 5);
    let crowd = (1000..31_000).map(|address| Sample { address, network: 9, ..Sample::default() }).collect();
    for (others, expected) in [(sweeps(999, 0..4000), 40), (crowd, 81)] {
        let samples = [fleet.clone(), others].concat();
        let kept = clean::capped(&samples, &mut Random(1));
        let of_others = kept.iter().filter(|sample| sample.network == 9).count();
        assert_eq!((kept.len() - of_others, of_others), (fleet.len(), expected));
    }
}

#[test]
fn the_strangest_windows_are_dropped_unless_their_host_repeats_them_on_another_day() {
    let kept = |later: u32| {
        let samples = [SAMPLES.clone(), sweeps(99, 0..20), sweeps(99, later..later + 20)].concat();
        let mut kept = Vec::from_iter(&samples);
        clean::drop_strangest(&mut kept, &samples, &mut Random(1));
        kept.iter().filter(|sample| sample.address == 99).count()
    };
    assert_eq!([kept(600), kept(2000)], [0, 40]);
}

#[test]
fn too_little_data_and_windows_that_are_all_alike_are_refused() {
    let refusal = |samples, training| train(samples, training).unwrap_err();
    // A silent week between two hours adds nothing.
    let few = [made_up::fleet(10, 0..1, 10), made_up::fleet(10, 170..171, 10)].concat();
    assert_eq!(
        refusal(few, Training::new(1)).to_string(),
        "a training needs 550 more windows and 70 more hours of traffic"
    );
    assert_eq!(
        refusal(SAMPLES.clone(), Training { excluded: &|_, _| true, ..Training::new(1) }).to_string(),
        "a training needs 500 windows of addresses without other evidence, and has 0"
    );
    let alike = (0..5000).map(|minute| Sample { minute, ..SAMPLES[0].clone() }).collect();
    assert_eq!(refusal(alike, Training::new(1)), Refusal::Alike);
    assert_eq!(refusal(SAMPLES.clone(), Training { stop: &|| true, ..Training::new(1) }), Refusal::Stopped);
}

#[test]
fn a_quiet_host_learns_in_three_days_and_then_finds_a_slow_beacon() {
    let day = |amounts: [u64; 4]| Window { day: Some(amounts.map(measures::level)), ..Window::default() };
    let samples = (0..3 * 1440).step_by(5).map(|minute| Sample {
        minute,
        window: day([3, 24, 0, 0]),
        ..Sample::default()
    });
    let model =
        Model::from_bytes(&train(samples.collect(), Training::new(1)).unwrap().model.to_bytes()).unwrap();
    let (update, beacon) = (day([20, 90, 5, 1]), day([4, 300, 0, 0]));
    assert_eq!(
        [&update, &made_up::ordinary(1, 0), &beacon].map(|it| is_alarming(&model, it)),
        [false, false, true]
    );
    assert_eq!(model.explain(&beacon), "calls to one peer in a day 300, usually up to 127");
    assert_eq!(TRAINED.model.score(&beacon), 0, "it has learnt no days");
}

mod long {
    use super::*;

    #[test]
    fn an_undetected_attack_in_the_data_is_still_found() {
        let model = train([SAMPLES.clone(), sweeps(99, 0..1000)].concat(), Training::new(1)).unwrap().model;
        assert!(is_alarming(&model, &Behaviour::Sweep.window(5000)));
    }

    #[test]
    fn a_single_address_trains() {
        let model = train(made_up::fleet(1, 0..84, 60), Training::new(1)).unwrap().model;
        assert!(is_alarming(&model, &Behaviour::Spam.window(1)));
        assert!(!is_alarming(&model, &made_up::ordinary(0, 9000)));
    }

    #[test]
    fn data_that_grows_stranger_needs_an_operator() {
        let samples = [SAMPLES.clone(), sweeps(99, 2000..2030), sweeps(99, 4000..4200)].concat();
        assert!(
            train(samples, Training { previous: Some(&TRAINED.model), ..Training::new(1) })
                .unwrap()
                .needs_operator
        );
    }

    #[test]
    fn extreme_values_from_a_sensor_overflow_nothing() {
        let mut random = Random(1);
        let sample = |number| {
            let vector = std::array::from_fn(|_| [0, 1024, u16::MAX][random.below(3)]);
            Sample {
                minute: u32::MAX - number,
                window: Window { vector, tokens: vec![95], day: Some([u16::MAX; 4]) },
                ..Sample::default()
            }
        };
        let trained =
            train((0..600).map(sample).collect(), Training { short: true, ..Training::new(1) }).unwrap();
        assert!(trained.figures.iter().all(|figures| (0.0..=1.0).contains(&figures.auc)));
    }

    #[test]
    fn the_lstm_is_used_where_it_ranks_better() {
        // The position limits the token, and nearly every context is new to the chain.
        let (mut samples, mut random) = (made_up::fleet(100, 0..24, 1), Random(1));
        let mut token = |place| u8::try_from(random.below(if place < 8 { 24 } else { 96 })).unwrap();
        samples.iter_mut().for_each(|sample| sample.window.tokens = (0..24).map(&mut token).collect());
        let trained = train(samples, Training { short: true, ..Training::new(1) }).unwrap();
        let used: Vec<_> = trained.figures.iter().filter(|it| it.used).map(|it| it.name.as_str()).collect();
        assert_eq!(used, ["together", "forest", "autoencoder", "lstm"]);
        assert_eq!(Model::from_bytes(&trained.model.to_bytes()), Ok(trained.model));
    }
}
