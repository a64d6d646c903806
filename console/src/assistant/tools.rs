//! The tools of models: operations that read, with the rights of the person who asks, and one that prepares the preview of a change.
//!
//! Invariant: no tool changes anything. What it returns are [`Facts`].

mod preview;

use super::facts::{FactReader, Facts};
use crate::{
    change::Change,
    operations::{Context, Failure, Field, Input, Operation, find, is_blocked, operations},
    rest::carry_out,
    session::Visitor,
};
use http::StatusCode;
use serde_json::{Map, Value, json};
use std::{net::IpAddr, sync::LazyLock};

/// The tools that the assistant's own model gets besides that for previews, each with its description and parameters. Small models read
/// slowly, and confuse tools if there are many. MCP clients get all.
const FOR_SMALL_MODELS: [(&str, &str, &[&str]); 7] = [
    ("explain", "Returns whether an address is blocked, why, and on which hosts.", &["what"]),
    ("list_decisions", "Searches what is blocked or throttled now.", &["search"]),
    ("list_alerts", "Lists the open alerts, the most severe first.", &[]),
    ("list_hosts", "Returns the state of hosts, those with problems first.", &["search"]),
    ("list_flows", "Lists who communicated with whom.", &["source", "destination", "since_seconds"]),
    ("check_allowlist", "Returns whether an address is exempt from blocks.", &["prefix"]),
    ("get_policy", "Returns the settings of the policy.", &[]),
];

/// A tool as models see it.
#[derive(Debug)]
pub(crate) struct Tool {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    /// The JSON schema of its parameters.
    pub(crate) parameters: Map<String, Value>,
}

/// What a tool returned.
#[derive(Debug)]
pub(crate) enum Outcome {
    Facts(Facts),
    /// A change that a person can look at and confirm.
    Preview(Change),
    /// The tool failed. The facts say why.
    Failed(Facts),
}

impl From<&Operation> for Tool {
    fn from(operation: &Operation) -> Self {
        let parameters = operation.request_schema().as_object().cloned().unwrap_or_default();
        Self { name: operation.row.name, description: operation.row.summary, parameters }
    }
}

impl Tool {
    /// Returns all tools.
    pub(crate) fn all() -> &'static [Self] {
        static TOOLS: LazyLock<Vec<Tool>> = LazyLock::new(|| {
            let reads = operations().iter().filter(|operation| operation.for_assistant);
            reads.map(Tool::from).chain([Tool::preview()]).collect()
        });
        &TOOLS
    }

    /// Returns the tools of the assistant's own model, which may be a small one.
    pub(super) fn for_small_models() -> &'static [Self] {
        static TOOLS: LazyLock<Vec<Tool>> = LazyLock::new(|| {
            let reads = FOR_SMALL_MODELS.iter().filter_map(|&(name, description, parameters)| {
                Some(Tool { name, description, parameters: select_parameters(find(name)?, parameters) })
            });
            reads.chain([Tool::preview()]).collect()
        });
        &TOOLS
    }

    fn preview() -> Self {
        Self { name: preview::NAME, description: preview::DESCRIPTION, parameters: preview::parameters() }
    }

    /// Calls a tool. `reader` keeps the texts that the model does not get.
    pub(crate) async fn call(
        visitor: &Visitor,
        reader: &mut FactReader,
        name: &str,
        mut arguments: Map<String, Value>,
    ) -> Outcome {
        // Models also name the arguments that they leave out.
        arguments.retain(|_, argument| !argument.is_null() && argument.as_str() != Some(""));
        if name == preview::NAME {
            return match preview::prepare(visitor.now, arguments) {
                Ok(change) => Outcome::Preview(change),
                Err(why) => Outcome::Failed(Facts::note(why)),
            };
        }
        let Some(operation) = find(name).filter(|operation| operation.for_assistant) else {
            return Outcome::Failed(Facts::note("there is no such tool"));
        };
        let context = Context::new(visitor.console.clone(), visitor.credential.clone());
        match carry_out(operation, context, Input::Json(arguments)).await {
            Ok(answer) => {
                let mut answer = serde_json::from_slice(&answer).unwrap_or_default();
                if name == "explain" {
                    add_conclusion(&mut answer);
                }
                Outcome::Facts(reader.read(&answer))
            }
            Err(failure) => Outcome::Failed(explain(reader, &failure)),
        }
    }
}

/// Returns a short JSON schema with these parameters of an operation.
fn select_parameters(operation: &Operation, names: &[&str]) -> Map<String, Value> {
    let mut fields = operation.fields();
    fields.retain(|field| names.contains(&field.name.as_str()));
    let required: Vec<&str> =
        fields.iter().filter(|field| field.is_required).map(|field| field.name.as_str()).collect();
    let describe = |Field { name, description, schema, .. }: &Field| {
        let first_sentence = description.split(". ").next();
        (name.clone(), json!({ "type": schema["type"], "description": first_sentence }))
    };
    let properties: Map<String, Value> = fields.iter().map(describe).collect();
    let schema = json!({ "type": "object", "properties": properties, "required": required });
    schema.as_object().cloned().unwrap_or_default()
}

/// Adds to the explanation of an address whether it is blocked, which small models do not conclude from its decisions.
fn add_conclusion(explanation: &mut Value) {
    // Of a prefix, only a part may be blocked.
    if explanation["what"].as_str().is_some_and(|what| what.parse::<IpAddr>().is_ok()) {
        explanation["blocked"] = is_blocked(explanation).into();
    }
}

/// Says why an operation failed. The cluster's own words may repeat a text of an attacker.
fn explain(reader: &mut FactReader, failure: &Failure) -> Facts {
    let what = match failure.status {
        StatusCode::BAD_REQUEST | StatusCode::UNPROCESSABLE_ENTITY => {
            "an argument is not valid: see the parameters of this tool"
        }
        StatusCode::NOT_FOUND => "there is no such thing",
        StatusCode::UNAUTHORIZED => "the person is not signed in any more",
        StatusCode::FORBIDDEN => "the role of the person does not allow it",
        StatusCode::TOO_MANY_REQUESTS => "there were too many requests: answer with what you have",
        StatusCode::SERVICE_UNAVAILABLE => "the cluster does not answer now",
        _ => "the cluster could not do it",
    };
    reader.refusal(what, &failure.detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_tool_only_reads_and_says_what_it_does() {
        assert!(Tool::all().len() > 5);
        for tool in Tool::all() {
            assert!(!tool.description.is_empty() && tool.description.len() < 300, "{}", tool.name);
            assert_eq!(tool.parameters["type"], "object", "{}", tool.name);
            let parameters = Value::Object(tool.parameters.clone()).to_string();
            assert!(!parameters.contains("$ref"), "models read no references: {parameters}");
            assert!(!find(tool.name).is_some_and(Operation::is_change), "{}", tool.name);
        }
    }

    #[test]
    fn a_small_model_gets_few_tools_with_the_parameters_that_they_have() {
        let all: Vec<&str> = Tool::all().iter().map(|tool| tool.name).collect();
        let tools = Tool::for_small_models();
        assert_eq!(tools.len(), FOR_SMALL_MODELS.len() + 1);
        for (tool, (_, _, parameters)) in tools.iter().zip(FOR_SMALL_MODELS) {
            assert!(all.contains(&tool.name), "{}", tool.name);
            assert_eq!(tool.parameters["properties"].as_object().unwrap().len(), parameters.len());
        }
        let explain = &tools[0].parameters;
        assert_eq!(
            (&explain["required"], &explain["properties"]["what"]["type"]),
            (&json!(["what"]), &json!("string"))
        );
    }

    #[test]
    fn the_explanation_of_an_address_says_whether_it_is_blocked() {
        let blocked = |what: &str, verb: &str, active: bool, simulated: bool| {
            let decision = json!({ "verb": verb, "active": active, "simulated": simulated });
            let mut explanation = json!({ "what": what, "decisions": [decision] });
            add_conclusion(&mut explanation);
            explanation["blocked"].as_bool()
        };
        assert_eq!(blocked("203.0.113.7", "block", true, false), Some(true));
        assert_eq!(blocked("203.0.113.7", "throttle", true, false), Some(false));
        assert_eq!(blocked("203.0.113.7", "block", false, false), Some(false), "it has ended");
        assert_eq!(blocked("203.0.113.7", "block", true, true), Some(false), "it is simulated");
        assert_eq!(blocked("203.0.113.0/24", "block", true, false), None);
    }
}
