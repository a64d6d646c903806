//! Reads the files of Apache, as far as they matter for NetGuard's hook.

use std::path::{Path, PathBuf};

/// The directories of Apache in Debian and in RHEL.
pub const DIRECTORIES: [&str; 2] = ["/etc/apache2", "/etc/httpd"];
/// The file with the code of the hook, in that directory.
pub const SCRIPT: &str = "netguard-hook.lua";

/// The directives of Apache's files.
#[derive(Debug, Default)]
pub struct Configuration {
    /// The address of each `Listen`, such as `443` or `[::]:80`.
    pub listeners: Vec<String>,
    loads_lua: bool,
    /// `FILE:LINE` of the first directive that allows anything in `.htaccess`.
    first_override: Option<String>,
}

impl Configuration {
    /// Adds the text of a file other than that of the hook.
    pub fn add(&mut self, file: &Path, text: &str) {
        for (number, line) in (1..).zip(text.lines()) {
            let mut words = line.split_whitespace().map(|word| word.trim_matches(['"', '\'']));
            let (Some(name), Some(value)) = (words.next(), words.next()) else { continue };
            match name.to_ascii_lowercase().as_str() {
                "listen" => self.listeners.push(value.to_owned()),
                "loadmodule" => self.loads_lua |= value == "lua_module",
                // mod_lua accepts its hooks with each class of overrides, and not only with `FileInfo`.
                "allowoverride" | "allowoverridelist"
                    if !value.eq_ignore_ascii_case("none") || words.next().is_some() =>
                {
                    self.first_override.get_or_insert_with(|| format!("{}:{number}", file.display()));
                }
                _ => {}
            }
        }
    }

    /// Returns `FILE:LINE` of a directive with which the hook would let `.htaccess` run programs. Where Apache loads
    /// `mod_lua` anyway, the hook changes nothing about that.
    #[must_use]
    pub fn unsafe_override(&self) -> Option<&str> {
        self.first_override.as_deref().filter(|_| !self.loads_lua)
    }
}

/// Returns the script in a directory of Apache if it is that of 0.5.0, which has no pause.
#[must_use]
pub fn outdated_script(directory: &Path) -> Option<PathBuf> {
    let script = directory.join(SCRIPT);
    let text = std::fs::read_to_string(&script).ok()?;
    (!text.contains("netguard_paused_until")).then_some(script)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Proxy;

    #[test]
    fn the_hook_is_unsafe_where_it_would_bring_lua_to_htaccess() {
        for (text, expected) in [
            ("AllowOverride None\n# AllowOverride All\nAllowOverrideList \"none\"", None),
            ("AllowOverride None\n\tallowoverride FileInfo", Some("site.conf:2")),
            ("AllowOverride AuthConfig", Some("site.conf:1")),
            ("AllowOverride None All", Some("site.conf:1")),
            ("AllowOverride \\\n All", Some("site.conf:1")),
            ("AllowOverrideList SetHandler", Some("site.conf:1")),
            ("AllowOverride All\nLoadModule lua_module mod_lua.so", None),
        ] {
            let mut configuration = Configuration::default();
            configuration.add(Path::new("site.conf"), text);
            assert_eq!(configuration.unsafe_override(), expected, "{text}");
        }
    }

    #[test]
    fn only_a_script_without_the_pause_is_outdated() {
        let directory = tempfile::tempdir().unwrap();
        let script = directory.path().join(SCRIPT);
        assert_eq!(outdated_script(directory.path()), None);
        std::fs::write(&script, "function netguard(r) end").unwrap();
        assert_eq!(outdated_script(directory.path()).as_ref(), Some(&script));
        std::fs::write(&script, Proxy::Apache.snippets(Proxy::USUAL_RESPONDER, &[]).remove(0).lines).unwrap();
        assert_eq!(outdated_script(directory.path()), None);
    }
}
