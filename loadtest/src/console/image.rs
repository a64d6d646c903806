//! Measures what the web console adds to the container image.

use anyhow::{Context as _, ensure};
use std::{fs, path::Path};

/// Returns by how many MiB the program `with-console` in `directory` is larger than `without-console`.
pub(super) fn growth_mib(directory: &Path) -> anyhow::Result<f64> {
    let size = |name: &str| {
        let path = directory.join(name);
        let advice = || format!("cannot read {}: scripts/image-programs.sh builds it", path.display());
        fs::metadata(&path).map(|file| file.len()).with_context(advice)
    };
    let (with, without) = (size("with-console")?, size("without-console")?);
    ensure!(
        with > without,
        "`with-console` in {} is not larger than `without-console`: run scripts/image-programs.sh again",
        directory.display()
    );
    Ok(f64::from(u32::try_from(with - without)?) / f64::from(1 << 20))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_growth_is_the_difference_of_two_programs_that_differ() {
        let directory = tempfile::tempdir().unwrap();
        let growth = || growth_mib(directory.path()).map_err(|error| error.to_string());
        let write =
            |name: &str, bytes: usize| fs::write(directory.path().join(name), vec![0; bytes]).unwrap();
        write("with-console", 3 << 18);
        assert!(growth().unwrap_err().contains("scripts/image-programs.sh"));
        write("without-console", 3 << 18);
        assert!(growth().unwrap_err().contains("not larger"));
        write("without-console", 1 << 18);
        assert_eq!(growth(), Ok(0.5));
    }
}
