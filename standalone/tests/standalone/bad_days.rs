//! Machines get new ids and addresses, are copied, reset and damaged, and the remedies that `netguard status` prints mend them.

mod events;
mod fleet;
mod seeded;
mod states;

use netguard_testkit::requirements::has_root;
use netguard_world::{World, in_world};

async fn with_root(test: impl AsyncFnOnce(&World) -> anyhow::Result<()>) -> anyhow::Result<()> {
    if has_root() { in_world(test).await } else { Ok(()) }
}
