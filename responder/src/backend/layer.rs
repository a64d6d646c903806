//! Backends that change some operations of another backend.

use super::{Backend, BackendError, Counters, Coverage, PathCheck, Stopped, Survey};
use netguard_core::{
    exposed::ExposedServices,
    plan::{Action, Element},
    time::Timestamp,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    net::{IpAddr, SocketAddr},
};

/// A backend around another one. Its methods are those of [`Backend`], and pass each call on unless the layer
/// defines them. Import only one of the two traits where a layer's methods are called.
pub(crate) trait Layer: Send {
    type Inner: Backend;

    fn inner(&self) -> &Self::Inner;

    fn inner_mut(&mut self) -> &mut Self::Inner;

    fn name(&self) -> &'static str {
        self.inner().name()
    }

    fn survey(&mut self, now: Timestamp) -> impl Future<Output = Result<Survey, BackendError>> + Send {
        self.inner_mut().survey(now)
    }

    fn apply(
        &mut self,
        actions: &[Action],
        now: Timestamp,
    ) -> impl Future<Output = Result<(), BackendError>> + Send {
        self.inner_mut().apply(actions, now)
    }

    fn changed_by_others(&mut self) -> impl Future<Output = bool> + Send {
        self.inner_mut().changed_by_others()
    }

    fn wait_for_change(&mut self) -> impl Future<Output = ()> + Send {
        self.inner_mut().wait_for_change()
    }

    fn flush(&mut self) -> impl Future<Output = Result<(), BackendError>> + Send {
        self.inner_mut().flush()
    }

    fn probes_stopped(&mut self) -> impl Future<Output = Result<Option<[u64; 2]>, BackendError>> + Send {
        self.inner_mut().probes_stopped()
    }

    fn keep_open(
        &mut self,
        endpoints: &BTreeSet<SocketAddr>,
    ) -> impl Future<Output = Result<(), BackendError>> + Send {
        self.inner_mut().keep_open(endpoints)
    }
}

impl<L: Layer> Backend for L {
    fn name(&self) -> &'static str {
        Layer::name(self)
    }

    fn survey(&mut self, now: Timestamp) -> impl Future<Output = Result<Survey, BackendError>> + Send {
        Layer::survey(self, now)
    }

    fn apply(
        &mut self,
        actions: &[Action],
        now: Timestamp,
    ) -> impl Future<Output = Result<(), BackendError>> + Send {
        Layer::apply(self, actions, now)
    }

    fn read(
        &mut self,
        elements: &BTreeSet<Element>,
        now: Timestamp,
    ) -> impl Future<Output = Result<BTreeMap<Element, Timestamp>, BackendError>> + Send {
        self.inner_mut().read(elements, now)
    }

    fn find_ineffective(
        &mut self,
        elements: &[Element],
    ) -> impl Future<Output = Vec<(Element, String)>> + Send {
        self.inner_mut().find_ineffective(elements)
    }

    fn unsupported_reason(&self, element: &Element) -> Option<String> {
        self.inner().unsupported_reason(element)
    }

    fn changed_by_others(&mut self) -> impl Future<Output = bool> + Send {
        Layer::changed_by_others(self)
    }

    fn wait_for_change(&mut self) -> impl Future<Output = ()> + Send {
        Layer::wait_for_change(self)
    }

    fn flush(&mut self) -> impl Future<Output = Result<(), BackendError>> + Send {
        Layer::flush(self)
    }

    fn counters(&self) -> Counters {
        self.inner().counters()
    }

    fn probes_stopped(&mut self) -> impl Future<Output = Result<Option<[u64; 2]>, BackendError>> + Send {
        Layer::probes_stopped(self)
    }

    fn keep_open(
        &mut self,
        endpoints: &BTreeSet<SocketAddr>,
    ) -> impl Future<Output = Result<(), BackendError>> + Send {
        Layer::keep_open(self, endpoints)
    }

    fn top_stopped(
        &mut self,
        limit: usize,
    ) -> impl Future<Output = Result<Vec<(Element, Stopped)>, BackendError>> + Send {
        self.inner_mut().top_stopped(limit)
    }

    fn set_services(&mut self, services: &ExposedServices) {
        self.inner_mut().set_services(services);
    }

    fn coverage(&self) -> Coverage {
        self.inner().coverage()
    }

    fn check_paths(&mut self, source: IpAddr) -> PathCheck {
        self.inner_mut().check_paths(source)
    }
}
