//! Reads the values by which decisions are selected, of the past or in force. An empty text selects all.

use super::{error::ServiceError, text::escape_input};
use netguard_core::{
    kind::Category,
    net::{Protocol, service_name},
};
use netguard_proto::v1;
use netguard_report::Order;

pub(crate) fn parse_order(request: &v1::ListDecisionsRequest) -> Order {
    match request.order() {
        v1::DecisionOrder::Unspecified => Order::Time,
        v1::DecisionOrder::Target => Order::Target,
        v1::DecisionOrder::Kind => Order::Kind,
        v1::DecisionOrder::End => Order::End,
        v1::DecisionOrder::Packets => Order::Packets,
    }
}

pub(super) fn parse_category(name: &str) -> Result<Option<Category>, ServiceError> {
    let category = Category::from_name(name);
    if category.is_none() && !name.is_empty() {
        let (name, known) = (escape_input(name), Category::ALL.map(Category::name).join(", "));
        return Err(ServiceError::invalid(format!("`{name}` is not a category: use one of {known}")));
    }
    Ok(category)
}

pub(super) fn parse_country(code: &str) -> Result<Option<String>, ServiceError> {
    match code.as_bytes() {
        [] => Ok(None),
        [b'A'..=b'Z' | b'a'..=b'z', b'A'..=b'Z' | b'a'..=b'z'] => Ok(Some(code.to_ascii_uppercase())),
        _ => Err(ServiceError::invalid(format!(
            "`{}` is no code of a country, such as NL",
            escape_input(code)
        ))),
    }
}

/// Returns the name of a service, which may be given by its port: `22` and `tcp/22` are `ssh`.
pub(super) fn parse_service(text: &str) -> Option<String> {
    let text = text.to_ascii_lowercase();
    let (protocol, port) = text.split_once('/').unwrap_or(("tcp", &text));
    match (protocol.parse::<Protocol>(), port.parse()) {
        (Ok(protocol), Ok(port)) => Some(service_name(protocol, port)),
        _ => Some(text).filter(|name| !name.is_empty()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_found_by_its_port_and_a_misspelt_country_is_refused() {
        for (text, name) in [("SSH", "ssh"), ("22", "ssh"), ("tcp/22", "ssh"), ("8081", "tcp/8081")] {
            assert_eq!(parse_service(text).as_deref(), Some(name));
        }
        assert_eq!((parse_country("nl").unwrap().as_deref(), parse_service("")), (Some("NL"), None));
        assert!(parse_country("usa").is_err() && parse_category("scan").is_err());
    }
}
