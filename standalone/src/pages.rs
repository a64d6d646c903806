//! Renders the manual pages and shell completions of every program from its command line, for the package.

pub use crate::arguments::PagesArgs;

use anyhow::Context as _;
use clap::{Command, CommandFactory as _};
use clap_complete::{Shell, generate};
use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

/// Returns the command lines of all installed programs.
#[must_use]
pub fn programs() -> [Command; 8] {
    [
        crate::forwarding::whole_command(),
        netguard_admin::Cli::command(),
        netguard_console::cli::Cli::command(),
        netguard_coordinator::cli::Cli::command(),
        netguard_decoy::cli::Cli::command(),
        netguard_relay::cli::Cli::command(),
        netguard_responder::cli::Cli::command(),
        netguard_sensor::cli::Cli::command(),
    ]
}

/// Writes all pages and completions.
///
/// Errors: the directory cannot be written.
pub fn run(args: &PagesArgs) -> anyhow::Result<()> {
    let manual_pages = create_directory(&args.into, "man/man1")?;
    let completions = [
        (Shell::Bash, create_directory(&args.into, "bash-completion/completions")?, "", ""),
        (Shell::Zsh, create_directory(&args.into, "zsh/vendor-completions")?, "_", ""),
        (Shell::Fish, create_directory(&args.into, "fish/vendor_completions.d")?, "", ".fish"),
    ];
    for mut program in programs() {
        let name = program.get_name().to_owned();
        clap_mangen::generate_to(program.clone(), &manual_pages).with_context(|| format!("{name}(1)"))?;
        for (shell, directory, prefix, suffix) in &completions {
            let path = directory.join(format!("{prefix}{name}{suffix}"));
            let mut file = File::create(&path).with_context(|| path.display().to_string())?;
            generate(*shell, &mut program, &name, &mut file);
        }
    }
    Ok(())
}

fn create_directory(parent: &Path, name: &str) -> anyhow::Result<PathBuf> {
    let path = parent.join(name);
    fs::create_dir_all(&path).with_context(|| path.display().to_string())?;
    Ok(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_program_has_its_pages_and_completions() {
        let into = tempfile::tempdir().unwrap();
        run(&PagesArgs { into: into.path().to_owned() }).unwrap();
        let read = |path: &str| fs::read_to_string(into.path().join(path)).unwrap();
        for program in programs() {
            let name = program.get_name();
            assert!(read(&format!("man/man1/{name}.1")).contains(".TH"), "{name}");
            assert!(read(&format!("bash-completion/completions/{name}")).contains("complete"), "{name}");
        }
        assert!(read("man/man1/netguard-responder-panic.1").contains("works without"));
    }
}
