//! Lets the REST API read and document the messages that have the option `rest_request`.

use prost_build::Config;
use protox::prost_reflect::{DescriptorPool, FieldDescriptor, Kind, Value};

/// Adds the attributes of serde and schemars to these messages and their fields.
pub(crate) fn derive_requests(pool: &DescriptorPool, builder: &mut Config) {
    let option = pool.get_extension_by_name("netguard.rest_request").expect("options.proto declares it");
    for message in pool.all_messages() {
        if *message.options().get_extension(&option) != Value::Bool(true) {
            continue;
        }
        builder.type_attribute(
            format!(".{}", message.full_name()),
            "#[derive(serde::Deserialize, schemars::JsonSchema)] #[serde(deny_unknown_fields)]",
        );
        for field in message.fields() {
            if let Some(attribute) = attribute(&field) {
                builder.field_attribute(format!(".{}", field.full_name()), attribute);
            }
        }
    }
}

/// Returns the attribute that follows from the option `rest` of a field.
fn attribute(field: &FieldDescriptor) -> Option<&'static str> {
    let option = field.parent_pool().get_extension_by_name("netguard.rest")?;
    let number = field.options().get_extension(&option).as_enum_number()?;
    match option.kind().as_enum()?.get_value(number)?.name() {
        // An `Option` can be left out without an attribute.
        "DEFAULTED" if !field.supports_presence() => Some("#[serde(default)]"),
        "PATH" if field.kind() == Kind::Uint64 => {
            Some(r#"#[serde(deserialize_with = "crate::rest::number")]"#)
        }
        "HIDDEN" => Some("#[serde(skip)]"),
        _ => None,
    }
}
