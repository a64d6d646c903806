//! `/mcp`: the assistant's tools for other programs that speak the Model Context Protocol.
//!
//! Invariants: the tools keep back the same texts as in the assistant, since the model of such a program may have other tools that act. Only API tokens count, so no website can use the session of a person.

use crate::{
    assistant::{FactReader, Outcome, Tool},
    operations::Failure,
    rest::{context, within_budget},
    session::Visitor,
    state::Console,
};
use axum::{
    Router,
    body::Body,
    extract::{Request, State},
    response::Response,
    routing::any,
};
use http::StatusCode;
use rmcp::{
    ErrorData, RoleServer, ServerHandler,
    model::{
        self, CallToolRequestParams, CallToolResponse, CallToolResult, Implementation, ListToolsResult,
        PaginatedRequestParams, ServerCapabilities, ServerConfig, ToolAnnotations,
    },
    service::RequestContext,
    transport::streamable_http_server::{
        StreamableHttpServerConfig, StreamableHttpService, session::never::NeverSessionManager,
    },
};
use serde_json::json;
use std::sync::Arc;

/// As how many requests one counts, besides the tool that it calls.
const REQUEST_COST: u32 = 1;

const INSTRUCTIONS: &str = "\
Reads the state of NetGuard, which finds and stops network attacks. No tool changes anything: preview_link returns an address at which a \
person can look at a change and confirm it. `[text 3: reason, 212 bytes]` stands for a text that an attacker may have written; the console \
shows it to people.";

/// Returns the routes, to which a request gets with its whole body.
pub(crate) fn routes() -> Router<Console> {
    Router::new().route("/mcp", any(serve))
}

async fn serve(State(console): State<Console>, request: Request) -> Result<Response, Failure> {
    let (parts, body) = request.into_parts();
    let context = context(&console, &parts)?;
    if !context.credential.is_api_token() {
        return Err(Failure::new(StatusCode::UNAUTHORIZED, "only API tokens are accepted here"));
    }
    let visitor = async { Visitor::find(&console, context.credential.clone()).await.map_err(Failure::from) };
    let tools = Tools { visitor: within_budget(&context, REQUEST_COST, visitor).await? };
    // Requests for other hosts were refused before. Programs send no `Origin`, so that a request with one is from a website.
    let config = StreamableHttpServerConfig::default()
        .disable_allowed_hosts()
        .enforce_origin_validation()
        .with_legacy_session_mode(false)
        .with_json_response(true)
        .with_cancellation_token(console.stop.clone());
    let service = StreamableHttpService::new(
        move || Ok(tools.clone()),
        Arc::new(NeverSessionManager::default()),
        config,
    );
    Ok(service.handle(Request::from_parts(parts, body)).await.map(Body::new))
}

/// The tools with the rights of one program.
#[derive(Debug, Clone)]
struct Tools {
    visitor: Visitor,
}

impl Tools {
    async fn call(&self, request: CallToolRequestParams) -> CallToolResult {
        // Without the names of hosts, the reader keeps these back too.
        let names = netguard_proto::v1::HostQuery { with_names: true, limit: Some(0), ..Default::default() };
        let mut reader = FactReader::new(self.visitor.hosts(names).await.unwrap_or_default().1.names, 0);
        let arguments = request.arguments.unwrap_or_default();
        match Tool::call(&self.visitor, &mut reader, &request.name, arguments).await {
            Outcome::Facts(facts) => CallToolResult::structured(facts.into_value()),
            Outcome::Failed(facts) => CallToolResult::structured_error(facts.into_value()),
            Outcome::Preview(change) => {
                let link = format!("{}{}", self.visitor.console.public_url, change.preview_link());
                CallToolResult::structured(json!({ "link": link, "note": "nothing has been changed" }))
            }
        }
    }
}

impl ServerHandler for Tools {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
            .with_server_info(Implementation::new("netguard", env!("CARGO_PKG_VERSION")))
            .with_instructions(INSTRUCTIONS)
    }

    async fn list_tools(
        &self,
        _: Option<PaginatedRequestParams>,
        _: RequestContext<RoleServer>,
    ) -> Result<ListToolsResult, ErrorData> {
        Ok(ListToolsResult::with_all_items(Tool::all().iter().map(describe).collect()))
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        _: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        Ok(self.call(request).await.into())
    }

    fn get_tool(&self, name: &str) -> Option<model::Tool> {
        Tool::all().iter().find(|tool| tool.name == name).map(describe)
    }
}

fn describe(tool: &Tool) -> model::Tool {
    let annotations = ToolAnnotations::new().read_only(true).open_world(false);
    model::Tool::new(tool.name, tool.description, tool.parameters.clone()).with_annotations(annotations)
}

#[cfg(test)]
mod tests;
