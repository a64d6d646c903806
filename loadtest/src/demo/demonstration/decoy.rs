//! A stranger tries one password at a decoy.

use super::{Demonstration, response::delays};
use crate::{
    fleet::{Binaries, decoys::route_strangers},
    world::process::Process,
};
use netguard_proto::v1;
use serde_json::json;
use std::net::Ipv4Addr;

const SOURCE: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 66);

impl Demonstration<'_> {
    /// Returns the decoy, which keeps running, and the number of hosts that block the stranger.
    pub(super) async fn try_a_password(&mut self, binaries: &Binaries) -> anyhow::Result<(Process, usize)> {
        let decoy =
            self.fleet.start_decoy(self.world, binaries, json!(["ssh:2222", "telnet", "mysql"])).await?;
        let (attacker, host) = route_strangers(self.world)?;
        self.world.route_to(&SOURCE.to_string(), attacker)?;
        println!();
        self.print(&format!("DECOY: host 1 has `decoys: [ssh:2222, telnet, mysql]`. {SOURCE} tries one password there, with ssh."));
        let login = format!(
            "-p 123456 ssh -F/dev/null -oPubkeyAuthentication=no -oStrictHostKeyChecking=no -oUserKnownHostsFile=/dev/null -b {SOURCE} -p 2222 root@{}",
            host.address()
        );
        let _ssh = Process::start(
            attacker,
            self.world.scratch(),
            "ssh",
            "sshpass",
            &login.split(' ').collect::<Vec<&str>>(),
        )?;
        let (decision, hosts) = self.fleet.wait_for_block(SOURCE).await?;
        self.print(&format!(
            "DECISION: block{}: {}",
            if decision.simulated { " (simulated)" } else { "" },
            decision.reason
        ));
        if let Some(last) = delays(&decision, hosts.iter()).into_iter().reduce(f64::max) {
            self.print(&format!("In the kernel of all {} hosts after {last:.1} ms.", hosts.len()));
        }
        if decision.origin() != v1::Origin::Decoy || decision.simulated == self.enforce {
            self.record_failure(format!("the decoy should have caused this block: {decision:?}"));
        }
        Ok((decoy, hosts.len()))
    }
}
