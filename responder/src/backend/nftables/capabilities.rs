//! Optional kernel features that the rules use.

use super::Nftables;
use crate::backend::shielded::has_forwarded_tcp_service;
use netguard_core::subject::Service;
use std::collections::BTreeSet;

impl Nftables {
    /// Whether a service behind this host is shielded and the kernel can answer for it.
    pub(super) async fn needs_synproxy(&mut self, shielded: &BTreeSet<Service>) -> bool {
        has_forwarded_tcp_service(shielded) && self.has_synproxy().await.is_ok()
    }

    pub(super) async fn has_synproxy(&mut self) -> Result<(), String> {
        if let Some(known) = &self.synproxy {
            return known.clone();
        }
        let probe = "add table inet netguard_probe\n\
            add chain inet netguard_probe forward { type filter hook forward priority -10; policy accept; }\n\
            add rule inet netguard_probe forward meta l4proto 6 ct state invalid,untracked synproxy mss 1460 wscale 7 timestamp sack-perm\n";
        let answer = self.nft.check(probe).await.map_err(|error| {
            format!(
                "this kernel has no `synproxy`, so new clients of a shielded service behind this host have to repeat \
                 their SYN (load it with `modprobe nft_synproxy`): {error}"
            )
        });
        self.synproxy.insert(answer).clone()
    }

    /// Whether the kernel supports `jhash` in rules, by which it finds an address' shard.
    pub(super) async fn supports_sharding(&mut self) -> bool {
        if let Some(known) = self.supports_sharding {
            return known;
        }
        let probe = "add table inet netguard_probe\n\
            add chain inet netguard_probe part\n\
            add chain inet netguard_probe input\n\
            add rule inet netguard_probe input jhash ip saddr mod 2 seed 1 vmap { 0 : jump part, 1 : jump part }\n";
        let answer = self.nft.check(probe).await;
        if let Err(error) = &answer {
            tracing::warn!(
                %error,
                "large sets are not sharded and slow to read: this kernel has no `jhash` for nftables \
                 (load it with `modprobe nft_hash`)"
            );
        }
        *self.supports_sharding.insert(answer.is_ok())
    }
}
