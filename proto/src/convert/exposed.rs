//! The exposed Services of a Kubernetes cluster.

use super::{ConvertError, address, address_bytes, at_most, net::port, text};
use crate::v1;
use netguard_core::exposed::{Endpoint, ExposedService, ExposedServices, MAX_ENDPOINTS};

impl TryFrom<v1::ExposedServices> for ExposedServices {
    type Error = ConvertError;

    fn try_from(wire: v1::ExposedServices) -> Result<Self, ConvertError> {
        at_most("exposed.services", wire.services.len(), MAX_ENDPOINTS)?;
        at_most("exposed.endpoints", wire.services.iter().map(|it| it.endpoints.len()).sum(), MAX_ENDPOINTS)?;
        Ok(Self::new(wire.services.into_iter().map(read_service).collect::<Result<_, _>>()?))
    }
}

fn read_service(wire: v1::ServiceEndpoints) -> Result<ExposedService, ConvertError> {
    let endpoints = wire.endpoints.iter().map(read_endpoint).collect::<Result<_, _>>()?;
    Ok(ExposedService { name: text("exposed.name", wire.name)?, endpoints })
}

fn read_endpoint(wire: &v1::ServiceEndpoint) -> Result<(Endpoint, u16), ConvertError> {
    let address =
        (!wire.address.is_empty()).then(|| address("exposed.address", &wire.address)).transpose()?;
    let endpoint = Endpoint { address, port: port("exposed.port", wire.port)? };
    Ok((endpoint, port("exposed.counted_port", wire.counted_port)?))
}

impl From<&ExposedServices> for v1::ExposedServices {
    fn from(services: &ExposedServices) -> Self {
        let endpoint = |(endpoint, counted): (&Endpoint, &u16)| v1::ServiceEndpoint {
            address: endpoint.address.map(address_bytes).unwrap_or_default(),
            port: endpoint.port.into(),
            counted_port: (*counted).into(),
        };
        let service = |service: &ExposedService| v1::ServiceEndpoints {
            name: service.name.clone(),
            endpoints: service.endpoints.iter().map(endpoint).collect(),
        };
        Self { services: services.all().iter().map(service).collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn services_survive_the_wire_unless_they_exceed_the_limit() {
        let addresses = ["203.0.113.80".parse().unwrap(), "2001:db8::80".parse().unwrap()];
        let services =
            ExposedServices::new(vec![ExposedService::balanced("a/b", &addresses, &[(443, 30_443)])]);
        let mut wire = v1::ExposedServices::from(&services);
        assert_eq!(ExposedServices::try_from(wire.clone()), Ok(services));

        wire.services = vec![wire.services[0].clone(); MAX_ENDPOINTS / 3 + 1];
        assert!(matches!(ExposedServices::try_from(wire), Err(ConvertError::TooMany { .. })));
    }
}
