//! Generates the client, the trait and the server of each service, as thin layers over `src/grpc`.

use prost_build::{Method, Service, ServiceGenerator};

/// Writes the modules `NAME_client` and `NAME_server` for each service.
pub(crate) struct Generator;

impl ServiceGenerator for Generator {
    fn generate(&mut self, service: Service, code: &mut String) {
        let name = &service.name;
        let module = snake_case(name);
        let full_name = format!("{}.{}", service.package, service.proto_name);
        let mut calls = String::new();
        let mut handlers = String::new();
        let mut routes = String::new();
        for method in &service.methods {
            let path = format!("/{full_name}/{}", method.proto_name);
            calls += &call(method, &path);
            handlers += &handler(method);
            routes += &route(method, &path);
        }
        *code += &format!(
            "pub mod {module}_client {{
                crate::grpc::declare_client!({name}Client);
                impl {name}Client {{ {calls} }}
            }}
            pub mod {module}_server {{
                pub const SERVICE_NAME: &str = {full_name:?};
                pub trait {name}: Send + Sync + 'static {{ {handlers} }}
                crate::grpc::declare_server!({name}Server for {name});
                fn route<T: {name}>(service: std::sync::Arc<T>, call: crate::grpc::Incoming) -> crate::grpc::Answering {{
                    match call.path() {{ {routes} _ => crate::grpc::Incoming::unimplemented() }}
                }}
            }}\n"
        );
    }
}

pub(crate) fn snake_case(name: &str) -> String {
    let mut words = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !words.is_empty() {
            words.push('_');
        }
        words.push(letter.to_ascii_lowercase());
    }
    words
}

/// Returns the name of the method of `Client` and `Incoming` for this kind of call.
const fn kind(method: &Method) -> &'static str {
    match (method.client_streaming, method.server_streaming) {
        (false, false) => "unary",
        (false, true) => "server_streaming",
        (true, false) => "client_streaming",
        (true, true) => "streaming",
    }
}

/// Returns the type in which one message or a stream of them arrives.
fn received(message: &str, is_stream: bool) -> String {
    if is_stream { format!("tonic::Streaming<super::{message}>") } else { format!("super::{message}") }
}

fn comments(method: &Method) -> String {
    let mut text = String::new();
    method.comments.append_with_indent(0, &mut text);
    text
}

/// Returns a method of the client. Its inner function is not generic, so callers do not compile it again.
fn call(method: &Method, path: &str) -> String {
    let input = format!("super::{}", method.input_type);
    let output = received(&method.output_type, method.server_streaming);
    let (accepted, sent, converted) = if method.client_streaming {
        (
            format!("tonic::IntoStreamingRequest<Message = {input}>"),
            format!("crate::grpc::Messages<{input}>"),
            "request.into_streaming_request().map(|messages| Box::pin(messages) as _)",
        )
    } else {
        (format!("tonic::IntoRequest<{input}>"), input, "request.into_request()")
    };
    format!(
        "{comments} pub fn {name}(&mut self, request: impl {accepted}) -> crate::grpc::Call<'_, {output}> {{
            fn send(client: &mut crate::grpc::Client, request: tonic::Request<{sent}>) -> crate::grpc::Call<'_, {output}> {{
                Box::pin(client.{kind}({path:?}, request))
            }}
            send(&mut self.0, {converted})
        }}\n",
        comments = comments(method),
        name = method.name,
        kind = kind(method),
    )
}

/// Returns a method of the trait, with the type of its stream if it answers with one.
fn handler(method: &Method) -> String {
    let input = received(&method.input_type, method.client_streaming);
    let mut output = format!("super::{}", method.output_type);
    let mut stream = String::new();
    if method.server_streaming {
        let name = &method.proto_name;
        stream = format!(
            "type {name}Stream: tokio_stream::Stream<Item = Result<{output}, tonic::Status>> + Send + 'static;\n"
        );
        output = format!("Self::{name}Stream");
    }
    format!(
        "{stream}{comments} fn {name}(&self, request: tonic::Request<{input}>)
            -> impl Future<Output = Result<tonic::Response<{output}>, tonic::Status>> + Send;\n",
        comments = comments(method),
        name = method.name,
    )
}

fn route(method: &Method, path: &str) -> String {
    let name = &method.name;
    format!(
        "{path:?} => call.{}(service, |service, request| Box::pin(service.{name}(request))),\n",
        kind(method)
    )
}
