//! What decoys, coordinators and front ends have to agree on.

/// The protocols that decoys imitate.
pub const PROTOCOLS: [&str; 8] = ["ssh", "telnet", "ftp", "http", "https", "mysql", "smb", "modbus"];
