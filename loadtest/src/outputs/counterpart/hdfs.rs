//! Hadoop's mini cluster, read with Spark.

use super::{Arrivals, Counterpart, Place};
use crate::world::process::Process;
use anyhow::Context;
use serde_json::{Value, json};

const LAKE: &str = "http://127.0.0.1:9870/webhdfs/v1/lake";

#[derive(Debug)]
pub(super) struct Hdfs {
    place: Place,
    /// `None` during an outage.
    cluster: Option<Process>,
}

impl Hdfs {
    pub(super) fn start(place: Place) -> anyhow::Result<Self> {
        let mut hdfs = Self { place, cluster: None };
        hdfs.set_running(true).map(|()| hdfs)
    }
}

impl Counterpart for Hdfs {
    fn settings(&self) -> Value {
        // The first name node is down.
        json!({ "to": "parquet", "path": "webhdfs://127.0.0.1:9869,127.0.0.1/lake", "user": "root", "close_after": "1s" })
    }

    fn events(&self) -> anyhow::Result<Arrivals> {
        // The name node refuses changes until it knows where all blocks are.
        let is_ready = self.place.request(&format!("{LAKE}?op=MKDIRS&user.name=root"), &["-XPUT"]).is_ok();
        let summary = self.place.request(&format!("{LAKE}?op=GETCONTENTSUMMARY"), &[]).unwrap_or_default();
        let summary: Value = summary.parse().unwrap_or_default();
        if !is_ready || summary["ContentSummary"]["length"].as_u64() < Some(1_000) {
            return Ok(Arrivals::new());
        }
        let program = self.place.write("read_hdfs.py", include_str!("read_hdfs.py"))?;
        let printed =
            self.place.run(&self.place.program("readers/bin/python")?, &[&program, &self.place.file("")?])?;
        serde_json::from_str(printed.lines().rfind(|line| line.starts_with('{')).unwrap_or_default())
            .context("Spark printed no JSON")
    }

    fn check(&mut self) -> anyhow::Result<()> {
        self.cluster.as_mut().map_or(Ok(()), Process::check)
    }

    fn set_running(&mut self, runs: bool) -> anyhow::Result<()> {
        let libraries = self.place.program("hadoop")? + "/*";
        let (program, files) = (
            self.place.write("MiniCluster.java", include_str!("MiniCluster.java"))?,
            self.place.file("data")?,
        );
        let command = ["java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-cp", &libraries, &program, &files];
        self.cluster = runs.then(|| self.place.launch("hadoop", &command)).transpose()?;
        Ok(())
    }
}
