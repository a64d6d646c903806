//! Locust, which simulates the visitors of the shop.

use crate::{
    fleet::path_to_string,
    world::{namespace::Namespace, process::Process},
};
use std::{fs, net::Ipv4Addr, path::Path};

const VISITORS: &str = include_str!("../../demo/shop/visitors.py");

/// A group of visitors.
#[derive(Debug, Clone, Copy)]
pub(super) struct Visitors<'a> {
    /// The class in visitors.py.
    pub(super) class: &'a str,
    pub(super) count: u32,
    /// The address of the first visitor. The others have the following addresses.
    pub(super) first_address: Ipv4Addr,
}

/// A Locust program, and the address of the shop.
#[derive(Debug)]
pub(super) struct Locust<'a> {
    pub(super) program: &'a Path,
    pub(super) directory: &'a Path,
    pub(super) hosts: Vec<Ipv4Addr>,
}

impl Locust<'_> {
    /// Starts visitors. Each request is recorded in `<class>.jsonl`.
    pub(super) fn start(&self, from: &Namespace, visitors: Visitors<'_>) -> anyhow::Result<Process> {
        let Visitors { class, count, first_address } = visitors;
        let script = self.directory.join("visitors.py");
        fs::write(&script, VISITORS)?;
        let hosts: Vec<_> = self.hosts.iter().map(Ipv4Addr::to_string).collect();
        let requests = path_to_string(&self.directory.join(format!("{class}.jsonl")))?;
        let arguments = [
            format!("SHOP_HOSTS={}", hosts.join(",")),
            format!("SHOP_FIRST_ADDRESS={first_address}"),
            format!("SHOP_REQUESTS={requests}"),
            path_to_string(self.program)?,
            "--locustfile".to_owned(),
            path_to_string(&script)?,
            "--headless".to_owned(),
            "--only-summary".to_owned(),
            format!("--users={count}"),
            // All visitors have started after ten seconds.
            format!("--spawn-rate={}", count.div_ceil(10)),
            class.to_owned(),
        ];
        Process::start(from, self.directory, class, "env", &arguments)
    }
}
