//! SIGTERM while `netguard run` starts.

use crate::one_host::{data_dir, netguard, wait_for_output};
use netguard_testkit::{
    requirements::has_root,
    waiting::{TIMEOUT, eventually},
};
use netguard_world::in_world;

#[tokio::test]
async fn sigterm_ends_each_phase_of_the_first_start_and_the_next_start_works() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        // Each of these appears in another phase.
        for created in ["coordinator", "coordinator/raft", "coordinator/history", "responder", "console"] {
            let mut first = netguard(world, &world.hosts[0], "first", &[])?;
            eventually(created, || data_dir(world).join(created).exists()).await;
            first.terminate(TIMEOUT).await?;
            assert!(!first.output().contains("panicked"), "{}", first.output());

            let mut next = netguard(world, &world.hosts[0], &created.replace('/', "-"), &[])?;
            wait_for_output(&next, "NetGuard watches").await?;
            next.terminate(TIMEOUT).await?;
            std::fs::remove_dir_all(data_dir(world))?;
        }
        Ok(())
    })
    .await
}
