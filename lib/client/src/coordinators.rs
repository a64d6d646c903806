//! One connection to the cluster, which many components of a program share.

use crate::{connection::ClientError, endpoints::Endpoints, identity::Identity};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    sync::{Mutex, watch},
    time::timeout,
};
use tonic::{Response, Status, transport::Channel};

/// Connects to one coordinator, and to another one when that fails. Clones share the connection.
#[derive(Debug, Clone)]
pub struct Coordinators {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    endpoints: Endpoints,
    identity: watch::Receiver<Arc<Identity>>,
    connection: Mutex<Connection>,
}

#[derive(Debug, Default)]
struct Connection {
    open: Option<Open>,
    /// The coordinator that failed last. The others are tried first.
    left: Option<String>,
    /// When no coordinator could be reached, and why.
    failed: Option<(Instant, Arc<ClientError>)>,
}

#[derive(Debug, Clone)]
struct Open {
    address: String,
    /// The certificate that the connection presents.
    serial: String,
    channel: Channel,
}

impl Coordinators {
    #[must_use]
    pub fn new(endpoints: Endpoints, identity: watch::Receiver<Arc<Identity>>) -> Self {
        let shared = Shared { endpoints, identity, connection: Mutex::default() };
        Self { shared: Arc::new(shared) }
    }

    /// Returns the connection and its address. A connection with an earlier certificate is replaced.
    ///
    /// Errors: no coordinator can be reached.
    pub async fn connect(&self) -> Result<(String, Channel), Arc<ClientError>> {
        let called_at = Instant::now();
        let identity = self.shared.identity.borrow().clone();
        let mut connection = self.shared.connection.lock().await;
        if let Some(open) = connection.open.as_ref().filter(|open| open.serial == identity.serial) {
            return Ok((open.address.clone(), open.channel.clone()));
        }
        // An attempt takes seconds if hosts do not answer. One that failed while this caller waited is not repeated,
        // since the callers would otherwise wait for one another.
        if let Some((_, why)) = connection.failed.as_ref().filter(|(failed_at, _)| *failed_at > called_at) {
            return Err(Arc::clone(why));
        }
        let left = connection.left.as_deref();
        let connected = self.shared.endpoints.connect_avoiding(&identity, left).await;
        let (address, channel) = match connected {
            Ok(connected) => connected,
            Err(error) => {
                let why = Arc::new(error);
                connection.failed = Some((Instant::now(), Arc::clone(&why)));
                return Err(why);
            }
        };
        tracing::info!(coordinator = %address, "connected");
        let open =
            Open { address: address.clone(), serial: identity.serial.clone(), channel: channel.clone() };
        *connection = Connection { open: Some(open), ..Connection::default() };
        Ok((address, channel))
    }

    /// Sends a request to a coordinator, and waits for its answer up to `limit`. After an error, the next call uses
    /// another coordinator.
    ///
    /// Errors: the reason, with the address of the coordinator.
    pub async fn call<T, F>(&self, limit: Duration, request: impl FnOnce(Channel) -> F) -> Result<T, String>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let (address, channel) = self.connect().await.map_err(|error| error.to_string())?;
        let why = match timeout(limit, request(channel)).await {
            Ok(Ok(answer)) => return Ok(answer.into_inner()),
            Ok(Err(status)) => status.message().to_owned(),
            Err(_) => format!("no answer within {} s", limit.as_secs()),
        };
        self.leave(&address).await;
        Err(format!("{address}: {why}"))
    }

    /// Makes the next call use another coordinator, after the one at `address` failed.
    pub async fn leave(&self, address: &str) {
        let mut connection = self.shared.connection.lock().await;
        if connection.open.as_ref().is_some_and(|open| open.address == address) {
            connection.open = None;
            connection.left = Some(address.to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{self, Ca};
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn callers_who_wait_for_an_attempt_that_fails_make_no_further_ones() {
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoints = Endpoints::new(vec![silent.local_addr().unwrap().to_string()]).unwrap();
        let (_renewal, identity) = watch::channel(Arc::new(Ca::new().identity(&testing::agent("a"))));
        let coordinators = Coordinators::new(endpoints, identity);
        let connect = || coordinators.connect();
        let (first, second, third) = tokio::join!(connect(), connect(), connect());
        assert!([first, second, third].iter().all(Result::is_err));
        silent.accept().await.unwrap();
        let another = timeout(Duration::from_millis(1), silent.accept()).await;
        assert!(another.is_err(), "each of them has tried");
    }
}
