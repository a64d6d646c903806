//! A confined process tries to connect, open, run and signal, at targets in its own namespace.

use crate::{
    fleet::Binaries,
    subjects::{Measured, Options},
    world::World,
};
use serde_json::{Value, json};

pub(super) fn measure(_: &Options) -> anyhow::Result<Measured> {
    let printed =
        World::create(0)?.innocent.run(&Binaries::find(None)?.path("netguard-decoy")?, &["escape"])?;
    let attempts: Vec<Value> = serde_json::from_str(&printed)?;
    let [possible, refused] =
        ["possible", "refused"].map(|field| attempts.iter().filter(|attempt| attempt[field] == true).count());
    Ok(Measured {
        rows: vec![[
            format!("{} attempts to connect, open, run and signal", attempts.len()),
            format!("{refused} refused; {possible} succeed without the confinement"),
            "all refused".to_owned(),
        ]],
        ok: possible > 0 && refused == attempts.len(),
        figures: json!({ "attempts": attempts }),
    })
}
