//! Keeps the map up to date with one watch for each kind of objects.

use crate::map::{Change, ClusterMap, Entry, ObjectName, Table};
use futures_util::{StreamExt as _, future::BoxFuture};
use kube::{
    Api, Client, Resource,
    runtime::watcher::{self, Event, watcher},
};
use netguard_core::time::Timestamp;
use serde::de::DeserializeOwned;
use std::{fmt::Debug, pin::pin, time::Duration};
use tokio::{sync::watch::Sender, time::sleep};

/// The objects in one answer. A parsed pod takes some 50 KiB until the map has its entry.
const PAGE_SIZE: u32 = 100;
/// The pause after a watch has broken off, which happens in normal operation.
const AFTER_INTERRUPTION: Duration = Duration::from_secs(1);
/// The pause before a new list, after the API server has refused a request or has not answered.
const AFTER_FAILURE: Duration = Duration::from_secs(10);

/// Lists the objects of the cluster into a map, and applies their changes. Never returns.
pub fn watch(client: Client, map: Sender<ClusterMap>, now: fn() -> Timestamp) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let watches = Watches { client, map, now };
        tokio::join!(
            watches.follow(ClusterMap::change_nodes),
            watches.follow(ClusterMap::change_pods),
            watches.follow(ClusterMap::change_services),
            watches.follow(ClusterMap::change_slices),
            watches.follow(ClusterMap::change_namespaces),
        );
    })
}

struct Watches {
    client: Client,
    map: Sender<ClusterMap>,
    now: fn() -> Timestamp,
}

type Apply<T> = fn(&mut ClusterMap, Change<T>, Timestamp) -> bool;

impl Watches {
    async fn follow<T, Object>(&self, apply: Apply<T>)
    where
        T: Entry<Object = Object> + PartialEq,
        Object: Resource<DynamicType = ()> + k8s_openapi::Resource,
        Object: Clone + Debug + DeserializeOwned + Send + 'static,
    {
        let config = watcher::Config::default().page_size(PAGE_SIZE);
        loop {
            let mut events = pin!(watcher(Api::<Object>::all(self.client.clone()), config.clone()));
            let mut list = Table::default();
            while let Some(event) = events.next().await {
                match event {
                    Ok(event) => self.apply(event, &mut list, apply),
                    // A watch that works again sends nothing until a change, so only a new list shows the end of a fault.
                    Err(
                        watcher::Error::InitialListFailed(error) | watcher::Error::WatchStartFailed(error),
                    ) => {
                        let message = format!("{} cannot be read: {error}", Object::URL_PATH_SEGMENT);
                        self.map.send_modify(|map| map.set_fault(Object::KIND, message, (self.now)()));
                        break;
                    }
                    Err(error) => {
                        tracing::debug!(kind = Object::KIND, %error, "a watch has broken off");
                        sleep(AFTER_INTERRUPTION).await;
                    }
                }
            }
            sleep(AFTER_FAILURE).await;
        }
    }

    /// Applies an event to the map, or to a list that is not complete yet.
    fn apply<T, Object>(&self, event: Event<Object>, list: &mut Table<T>, apply: Apply<T>)
    where
        T: Entry<Object = Object> + PartialEq,
        Object: Resource + k8s_openapi::Resource,
    {
        let change_of = |object: Object| {
            let name = ObjectName::of(object.meta());
            match T::of(object) {
                Some(entry) => Change::Set(name, entry),
                None => Change::Remove(name),
            }
        };
        let now = (self.now)();
        match event {
            Event::Init => *list = Table::default(),
            Event::InitApply(object) => {
                change_of(object).apply(list);
            }
            Event::InitDone => self.map.send_modify(|map| {
                apply(map, Change::Replace(std::mem::take(list)), now);
                map.set_listed(Object::KIND);
            }),
            Event::Apply(object) => {
                let change = change_of(object);
                self.map.send_if_modified(|map| apply(map, change, now));
            }
            Event::Delete(object) => {
                self.map
                    .send_if_modified(|map| apply(map, Change::Remove(ObjectName::of(object.meta())), now));
            }
        }
    }
}
