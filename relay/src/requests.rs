//! Carries out requests of admins: tests an output, or sends refused events again.

mod retry;

use crate::{
    config::OutputConfig,
    coordinators::Coordinators,
    engine::{Progress, send, shortened},
    event::{EXTENSION_MARK, RelayEvent},
    format::Encode,
    output::{Outcome, Sink},
};
use netguard_client::clock;
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    v1::{FindEventsRequest, RelayAnswer, RelayRequest, relay_service_client::RelayServiceClient},
};
use retry::Retry;
use std::{
    collections::BTreeSet,
    slice,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::{task::JoinSet, time::timeout};

/// Maximum number of events that are requested of a coordinator at once, so that they fit into a message.
const MAX_FOUND: usize = 20;
/// Time limit for a coordinator to search its history for them.
const FIND_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit of a target for a test event.
const TEST_TIMEOUT: Duration = Duration::from_secs(30);

/// The requests that this relay carries out. Dropping this ends the work on them.
#[derive(Debug)]
pub(crate) struct Requests {
    coordinators: Coordinators,
    /// The numbers of requests whose answers the cluster does not have yet.
    begun: BTreeSet<u64>,
    answers: Arc<Mutex<Vec<RelayAnswer>>>,
    tasks: JoinSet<()>,
}

impl Requests {
    pub(crate) fn new(coordinators: Coordinators) -> Self {
        Self { coordinators, begun: BTreeSet::new(), answers: Arc::default(), tasks: JoinSet::new() }
    }

    /// Returns whether a request is new.
    pub(crate) fn begin(&mut self, id: u64) -> bool {
        self.begun.insert(id)
    }

    /// Removes the requests that the cluster no longer lists.
    pub(crate) fn forget_answered(&mut self, open: &[RelayRequest]) {
        self.begun.retain(|id| open.iter().any(|request| request.id == *id));
        while self.tasks.try_join_next().is_some() {}
    }

    /// Returns the answers that the cluster does not have yet.
    pub(crate) fn answers(&self) -> Vec<RelayAnswer> {
        self.answers.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Records that the cluster has stored answers.
    pub(crate) fn confirm(&self, sent: &[RelayAnswer]) {
        let mut answers = self.answers.lock().unwrap_or_else(PoisonError::into_inner);
        answers.retain(|answer| sent.iter().all(|sent| sent.id != answer.id));
    }

    pub(crate) fn answer(&self, id: u64, result: Result<String, String>) {
        add_answer(&self.answers, id, result);
    }

    /// Carries out a request in the background, and answers it with the result.
    pub(crate) fn carry_out(
        &mut self,
        id: u64,
        work: impl Future<Output = Result<String, String>> + Send + 'static,
    ) {
        let answers = self.answers.clone();
        self.tasks.spawn(async move { add_answer(&answers, id, work.await) });
    }

    /// Sends a marked event.
    pub(crate) fn test(&mut self, id: u64, output: OutputConfig, installation: Arc<str>) {
        self.carry_out(id, async move {
            let tested = timeout(TEST_TIMEOUT, test(&output, id, &installation)).await;
            tested.unwrap_or_else(|_| Err("the target did not answer in time".to_owned()))
        });
    }

    /// Sends refused events again.
    pub(crate) fn retry(
        &mut self,
        id: u64,
        output: OutputConfig,
        progress: Arc<Progress>,
        refused: Vec<String>,
    ) {
        let coordinators = self.coordinators.clone();
        self.carry_out(id, async move {
            let result = send_again(&coordinators, &output, &progress, &refused).await;
            // The output may have waited for this.
            progress.resume();
            result
        });
    }
}

fn add_answer(answers: &Mutex<Vec<RelayAnswer>>, id: u64, result: Result<String, String>) {
    let has_failed = result.is_err();
    let (Ok(text) | Err(text)) = result;
    let answer = RelayAnswer { id, text: shortened(&text), has_failed };
    answers.lock().unwrap_or_else(PoisonError::into_inner).push(answer);
}

async fn test(output: &OutputConfig, number: u64, installation: &Arc<str>) -> Result<String, String> {
    let event =
        Arc::new(RelayEvent::test(output.name(), number, clock::now().into()).of_installation(installation));
    let target = output.target.output();
    let mut sink = target.connect().map_err(|error| format!("{error:#}"))?;
    if target.is_cache() || !target.selects(&event) {
        sink.check().await?;
        return Ok("the target answers and accepts the credentials; it gets no synthetic event".to_owned());
    }
    match deliver(sink.as_mut(), target.format().as_ref(), &event).await {
        Outcome::Delivered | Outcome::Held => Ok(format!("the target has the event {}", event.id())),
        Outcome::TooLarge => Err("the target does not accept an event of this size".to_owned()),
        Outcome::Retry { why, .. }
        | Outcome::BatchRefused(why)
        | Outcome::Refused(why)
        | Outcome::Pause(why) => Err(why),
    }
}

/// Sends one event, and waits until the target has stored it.
async fn deliver(sink: &mut dyn Sink, format: &dyn Encode, event: &Arc<RelayEvent>) -> Outcome {
    match send(sink, format, slice::from_ref(event)).await.pop() {
        Some(Outcome::Held) => sink.flush().await.err().unwrap_or(Outcome::Delivered),
        Some(outcome) => outcome,
        None => Outcome::Retry { after: None, why: "the target did not answer".to_owned() },
    }
}

/// Sends refused events again, and records which of them the target has accepted.
///
/// Errors: the events cannot be read, or the target accepts none now.
async fn send_again(
    coordinators: &Coordinators,
    output: &OutputConfig,
    progress: &Progress,
    ids: &[String],
) -> Result<String, String> {
    let mut retry = Retry::new(output, progress).map_err(|error| format!("{error:#}"))?;
    for ids in ids.chunks(MAX_FOUND) {
        let sent = match find(coordinators, ids).await {
            Ok(events) => {
                for id in ids.iter().filter(|id| !events.iter().any(|event| event.id() == id.as_str())) {
                    retry.skip(id);
                }
                retry.send(&events).await
            }
            Err(why) => Err(why),
        };
        if let Err(why) = sent {
            return Err(retry.give_up(&why).await);
        }
    }
    retry.finish().await
}

async fn find(coordinators: &Coordinators, ids: &[String]) -> Result<Vec<Arc<RelayEvent>>, String> {
    let stored = ids.iter().map(|id| id.split_once(EXTENSION_MARK).map_or(id.as_str(), |(import, _)| import));
    let request =
        FindEventsRequest { ids: stored.map(str::to_owned).collect::<BTreeSet<_>>().into_iter().collect() };
    let found = coordinators.call(FIND_TIMEOUT, |channel| async move {
        let mut client = RelayServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
        client.find_events(request).await
    });
    let found = found.await?;
    let installation: Arc<str> = found.installation.into();
    let events = found.events.into_iter().map(|event| RelayEvent::from(event).of_installation(&installation));
    let events = events.flat_map(|event| event.extensions().into_iter().chain([event]));
    Ok(events.filter(|event| ids.iter().any(|id| id == event.id())).map(Arc::new).collect())
}
