//! Parquet files, read with DuckDB, PyArrow and PySpark.

use super::{Arrivals, Counterpart, Place};
use anyhow::Context;
use serde_json::{Value, json};
use std::fs;

const PROGRAM: &str = include_str!("read_parquet.py");
/// The directory of the files.
const FILES: &str = "lake";

#[derive(Debug)]
pub(super) struct Parquet {
    place: Place,
    python: String,
    program: String,
}

impl Parquet {
    pub(super) fn start(place: Place) -> anyhow::Result<Self> {
        let (python, program) =
            (place.program("readers/bin/python")?, place.write("read_parquet.py", PROGRAM)?);
        fs::create_dir(place.directory.join(FILES))?;
        Ok(Self { place, python, program })
    }
}

impl Counterpart for Parquet {
    fn settings(&self) -> Value {
        json!({ "to": "parquet", "path": self.place.directory.join(FILES), "close_after": "2s" })
    }

    fn events(&self) -> anyhow::Result<Arrivals> {
        let (files, own) = (self.place.file(FILES)?, self.place.file("")?);
        let printed = self.place.run(&self.python, &[&self.program, &files, &own])?;
        // Java prints its warnings before.
        let found = printed.lines().rfind(|line| line.starts_with('{')).unwrap_or_default();
        if found != "{}" {
            let program = self.place.write("check_snowflake.py", include_str!("check_snowflake.py"))?;
            let statements =
                self.place.write("snowflake.sql", include_str!("../../../../packaging/snowflake.sql"))?;
            self.place.run(&self.python, &[&program, &statements, &self.place.file("copy")?])?;
        }
        serde_json::from_str(found).context("the readers printed no JSON")
    }

    fn check(&mut self) -> anyhow::Result<()> {
        Ok(())
    }
}
