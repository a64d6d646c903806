//! Reads the fields of requests as the REST API receives them.

use serde::{Deserialize, Deserializer, de::Error as _};

/// Reads a number in a path, where it is text.
pub fn number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Written {
        Number(u64),
        Text(String),
    }
    match Written::deserialize(deserializer)? {
        Written::Number(number) => Ok(number),
        Written::Text(text) => {
            text.parse().map_err(|_| D::Error::custom(format!("`{}` is not a number", text.escape_debug())))
        }
    }
}
