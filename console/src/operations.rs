//! What programs and the assistant can do: one table, from which come the routes of the REST API, their documentation, and the
//! assistant's tools.
//!
//! Invariants: an operation has the rights of the credential in its `Context`; a change is made by the request that its preview gets.

mod access;
mod alerts;
mod bulk;
pub(crate) mod capture;
mod cluster;
mod context;
mod decisions;
mod decoys;
pub(crate) mod events;
mod failure;
mod fields;
pub mod hostile;
mod hosts;
mod imported;
mod input;
mod intel;
mod join_tokens;
mod models;
mod people;
mod policy;
mod preview;
mod report;
mod suspects;
mod table;
#[cfg(test)]
mod tests;
mod unique_fields;

pub(crate) use context::Context;
pub(crate) use decisions::is_blocked;
pub(crate) use failure::{Failure, PROBLEM_JSON};
pub use fields::{Field, Place};
pub(crate) use input::{Input, read_object, texts};

use axum::response::Response;
use http::Method;
use netguard_core::identity::Role;
use netguard_proto::{
    json::{ChangedPerson, NewApiToken, NewHoneytoken, NewToken, WriteResult},
    v1::{CreateHoneytokenRequest, preview_request::Change},
};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Serialize, de::DeserializeOwned};
use std::{
    fmt,
    future::{Future, ready},
    pin::Pin,
    sync::LazyLock,
};

/// The address below which operations are.
pub const BASE: &str = "/api/v1";

type SchemaOf = fn(&mut SchemaGenerator) -> Schema;
/// The answer as JSON.
pub(crate) type Reply = Pin<Box<dyn Future<Output = Result<Vec<u8>, Failure>> + Send>>;
/// An answer of any form.
pub(crate) type Answering = Pin<Box<dyn Future<Output = Result<Response, Failure>> + Send>>;
type Run = Box<dyn Fn(Context, Input) -> Reply + Send + Sync>;
type MakeChange = Box<dyn Fn(&Context, Input) -> Result<Change, Failure> + Send + Sync>;

/// What an operation is called and what it needs: a row of the table.
#[derive(Debug, Clone)]
pub struct Row {
    /// Its name in documentation, and as a tool.
    pub name: &'static str,
    pub method: Method,
    /// Its address below [`BASE`]. A part in braces is a field of the request.
    pub path: &'static str,
    /// The call that the cluster gets. The cluster's role table says who may make it.
    pub call: &'static str,
    /// The lowest role that may make it.
    pub role: Role,
    /// The number of requests as which it counts.
    pub cost: u32,
    pub summary: &'static str,
}

/// An operation of the API.
pub struct Operation {
    pub row: Row,
    /// Whether the assistant has it as a tool. Such an operation only reads.
    pub for_assistant: bool,
    /// Whether the answer can be a stream of events.
    pub streams: bool,
    /// Whether the answer has a `version`, which is also its `ETag`.
    pub is_versioned: bool,
    /// Answers with a file of packets, instead of JSON.
    pub(crate) download: Option<fn(Context, Input) -> Answering>,
    request: SchemaOf,
    answer: SchemaOf,
    run: Run,
    change: Option<MakeChange>,
}

impl Operation {
    /// Carries the operation out.
    pub(crate) fn run(&self, context: Context, input: Input) -> Reply {
        (self.run)(context, input)
    }

    /// Returns whether it changes something.
    #[must_use]
    pub fn is_change(&self) -> bool {
        self.change.is_some()
    }

    /// Returns whether the fields of a request that are not in the path are in its body. Otherwise they are in the query.
    #[must_use]
    pub fn takes_body(&self) -> bool {
        !matches!(self.row.method, Method::GET | Method::DELETE)
    }

    /// Returns the schema of the answer, or a reference to one in the generator.
    pub(crate) fn answer_schema(&self, generator: &mut SchemaGenerator) -> Schema {
        (self.answer)(generator)
    }

    /// Returns the change that a request would make. `None`: the operation changes nothing.
    fn change(&self, context: &Context, input: Input) -> Option<Result<Change, Failure>> {
        self.change.as_ref().map(|change| change(context, input))
    }
}

impl fmt::Debug for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Operation").field("row", &self.row).finish_non_exhaustive()
    }
}

/// Returns all operations, in the order of the documentation.
#[must_use]
pub fn operations() -> &'static [Operation] {
    static OPERATIONS: LazyLock<Vec<Operation>> = LazyLock::new(table::operations);
    &OPERATIONS
}

/// Returns the operation with this name.
pub(crate) fn find(name: &str) -> Option<&'static Operation> {
    operations().iter().find(|operation| operation.row.name == name)
}

/// Makes an operation that changes nothing.
fn read<Request, Answer, Answering>(
    row: Row,
    handler: impl Fn(Context, Request) -> Answering + Send + Sync + 'static,
) -> Operation
where
    Request: DeserializeOwned + JsonSchema + 'static,
    Answer: Serialize + JsonSchema + 'static,
    Answering: Future<Output = Result<Answer, Failure>> + Send + 'static,
{
    let run = move |context: Context, input: Input| -> Reply {
        match input.parse::<Request>() {
            Ok(request) => {
                let answer = handler(context, request);
                Box::pin(async move { serde_json::to_vec(&answer.await?).map_err(no_json) })
            }
            Err(failure) => Box::pin(ready(Err(failure))),
        }
    };
    Operation {
        row,
        for_assistant: false,
        streams: false,
        is_versioned: false,
        request: SchemaGenerator::subschema_for::<Request>,
        answer: SchemaGenerator::subschema_for::<Answer>,
        run: Box::new(run),
        change: None,
        download: None,
    }
}

/// Makes an operation that changes something. `make` returns the request for the cluster, which its preview gets too.
fn change<Request>(
    row: Row,
    make: impl Fn(&Context, Request) -> Change + Copy + Send + Sync + 'static,
) -> Operation
where
    Request: DeserializeOwned + JsonSchema + 'static,
{
    let run = move |context: Context, input: Input| -> Reply {
        let change = input.parse::<Request>().map(|request| make(&context, request));
        Box::pin(async move { to_json(&context.carry_out(change?).await?) })
    };
    let change = move |context: &Context, input: Input| -> Result<Change, Failure> {
        input.parse::<Request>().map(|request| make(context, request))
    };
    Operation {
        row,
        for_assistant: false,
        streams: false,
        is_versioned: false,
        request: SchemaGenerator::subschema_for::<Request>,
        answer: SchemaGenerator::subschema_for::<WriteResult>,
        run: Box::new(run),
        change: Some(Box::new(change)),
        download: None,
    }
}

/// Makes an operation whose request is the message for the cluster. `variant` is that of its call.
fn forward<Message>(row: Row, variant: fn(Message) -> Change) -> Operation
where
    Message: DeserializeOwned + JsonSchema + 'static,
{
    change(row, move |_: &Context, message| variant(message))
}

/// Makes an operation that changes a person.
fn change_person<Request>(row: Row, make: fn(&Context, Request) -> Change) -> Operation
where
    Request: DeserializeOwned + JsonSchema + 'static,
{
    Operation { answer: SchemaGenerator::subschema_for::<ChangedPerson>, ..change(row, make) }
}

/// Makes an operation that creates an API token.
fn create_token<Request>(row: Row, make: fn(&Context, Request) -> Change) -> Operation
where
    Request: DeserializeOwned + JsonSchema + 'static,
{
    Operation { answer: SchemaGenerator::subschema_for::<NewApiToken>, ..change(row, make) }
}

/// Makes an operation that creates a join token.
fn create_join_token<I: DeserializeOwned + JsonSchema + Send + 'static>(
    row: Row,
    make: fn(&Context, I) -> Change,
) -> Operation {
    Operation { answer: SchemaGenerator::subschema_for::<NewToken>, ..change(row, make) }
}

/// Makes the operation that blocks a list.
fn import(row: Row, make: fn(&Context, bulk::Blocks) -> Change) -> Operation {
    Operation { answer: SchemaGenerator::subschema_for::<imported::Imported>, ..change(row, make) }
}

/// Makes an operation that creates a honeytoken.
fn create_honeytoken(row: Row, variant: fn(CreateHoneytokenRequest) -> Change) -> Operation {
    Operation { answer: SchemaGenerator::subschema_for::<NewHoneytoken>, ..forward(row, variant) }
}

/// Makes the operation that saves packets.
fn download(row: Row, answer: fn(Context, Input) -> Answering) -> Operation {
    let as_json = |_, _: capture::Packets| ready(Err::<(), _>(Failure::internal("packets are no JSON")));
    Operation { download: Some(answer), ..read(row, as_json) }
}

fn to_json(answer: &impl Serialize) -> Result<Vec<u8>, Failure> {
    serde_json::to_vec(answer).map_err(no_json)
}

#[allow(clippy::needless_pass_by_value, reason = "it is passed to `map_err`")]
fn no_json(error: serde_json::Error) -> Failure {
    Failure::internal(format!("the answer is no JSON: {error}"))
}
