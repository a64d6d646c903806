//! `netguard-admin config` on a fleet of one host.

use crate::machine::Machine;
use netguard_testkit::requirements::has_root;
use netguard_world::in_world;
use std::fs;

const FILE: &str = "policy:
  groups:
    web: { labels: { role: web }, application: on }
allowlist:
  - { prefix: 192.0.2.77, reason: office }
feeds:
  - { name: ours, file: list.txt }
  - { name: keyed, url: 'http://127.0.0.1:1/list?key=1', allow_private: true }
  - { name: plain, url: 'http://127.0.0.1:1/opensesame/l.txt', allow_private: true }
packs:
  - name: door
    type: log-rules
    files:
      scenarios/door.yaml: '{ type: trigger, name: door, filter: 1 == 2, groupby: evt.Meta.source_ip }'
people:
  - { name: admin, role: owner }
bouncers:
  - { name: edge, key_file: key }
labels:
  c1: { role: web }
";

#[tokio::test]
async fn a_file_is_applied_once_and_an_invalid_one_not_at_all() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let host = Machine::new(world, &world.hosts[0], "c1");
        host.set_up("init")?;
        let (file, key) = (world.scratch().join("fleet.yaml"), "7".repeat(40));
        fs::write(world.scratch().join("key"), &key)?;
        fs::write(world.scratch().join("list.txt"), "45.9.20.1\n")?;
        let config = |verb: &str, text: &str| {
            fs::write(&file, text)?;
            host.run(&format!("admin config {verb} {file:?}"))
        };
        let before = host.run("admin config export")?;
        let refusal = format!("{:?}", config("apply", &FILE.replace("owner", "king")));
        assert!(refusal.contains("fleet.yaml:16:"), "{refusal}");
        assert!(config("diff", FILE).is_err());
        assert_eq!(host.run("admin config export")?, before);

        config("apply", FILE)?;
        let exported = host.run("admin config export")?;
        assert!(exported.contains("edge") && !exported.contains(&key), "{exported}");
        assert!(exported.contains("plain") && !exported.contains("opensesame"), "{exported}");
        for same in [FILE, &exported, &format!("\u{feff}{}", FILE.replace('\n', "\r\n"))] {
            assert_eq!(config("diff --prune", same)?.trim(), "nothing changes");
        }

        let changed = config(
            "apply",
            &FILE
                .replace("role: owner", "role: viewer")
                .replace("name: plain,", "name: plain, reliability: 70,"),
        )?;
        assert!(
            changed.contains("~ people admin\n    role: owner → viewer\n")
                && changed.contains("~ feeds plain\n    reliability: 100 → 70\n~"),
            "{changed}"
        );

        let kept = config("apply", "allowlist:\n")?;
        assert!(kept.contains("nothing changes") && kept.contains("allowlist 192.0.2.77"), "{kept}");
        config("apply --prune", "allowlist:\n")?;
        let left = host.run("admin config export")?;
        assert!(!left.contains("192.0.2.77") && left.contains("edge"), "{left}");
        Ok(())
    })
    .await
}
