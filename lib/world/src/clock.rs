//! A wall clock for a single process, independent of the machine's clock.

use anyhow::bail;
use std::{
    path::PathBuf,
    time::{SystemTime, UNIX_EPOCH},
};

/// An offset that differs clearly from the machine's time.
const DAY: i32 = 86_400;

/// A wall clock that can be set. libfaketime intercepts every read of the time; timers still follow the
/// machine's clock.
#[derive(Debug)]
pub struct FakeClock {
    offset_file: PathBuf,
    environment: [String; 4],
}

impl FakeClock {
    /// The path of the library in Debian. The loader replaces `$LIB` (ld.so(8)).
    const LIBRARY: &str = "/usr/$LIB/faketime/libfaketime.so.1";

    /// Creates a clock that shows the correct time. Its offset is stored in this file.
    ///
    /// Errors: libfaketime is missing.
    pub fn new(offset_file: PathBuf) -> anyhow::Result<Self> {
        let environment = [
            format!("LD_PRELOAD={}", Self::LIBRARY),
            format!("FAKETIME_TIMESTAMP_FILE={}", offset_file.display()),
            "FAKETIME_DONT_FAKE_MONOTONIC=1".to_owned(),
            // Seconds until a change takes effect.
            "FAKETIME_CACHE_DURATION=1".to_owned(),
        ];
        let clock = Self { offset_file, environment };
        clock.set(DAY)?;
        let date =
            std::process::Command::new("env").args(&clock.environment).args(["date", "+%s"]).output()?;
        let shown: u64 = String::from_utf8_lossy(&date.stdout).trim().parse().unwrap_or(0);
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
        if shown < now + u64::from(DAY.unsigned_abs()) / 2 {
            bail!(
                "the clock of a process cannot be set. Is {} installed? Try `apt-get install faketime`",
                Self::LIBRARY
            );
        }
        clock.set(0)?;
        Ok(clock)
    }

    /// Returns the environment variables of this clock, as arguments of `env` before the program.
    pub fn environment(&self) -> impl Iterator<Item = &str> {
        self.environment.iter().map(String::as_str)
    }

    /// Sets the clock this number of seconds ahead of the machine's.
    pub fn set(&self, ahead: i32) -> anyhow::Result<()> {
        // The file is replaced atomically: a half-written one would be read as another time.
        let next = self.offset_file.with_extension("next");
        std::fs::write(&next, format!("{ahead:+}\n"))?;
        std::fs::rename(&next, &self.offset_file)?;
        Ok(())
    }
}
