//! Generates what follows from the option `rules` of each `rpc`, for `src/methods.rs` and `src/change.rs`.

use crate::services::snake_case;
use protox::prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor, ReflectMessage as _, Value};
use std::collections::BTreeSet;

const ADMIN_SERVICE: &str = "netguard.v1.AdminService";

/// An `rpc` with its option `rules`.
pub(crate) struct Method {
    rpc: MethodDescriptor,
    rules: DynamicMessage,
    /// The name of its `Role`, such as `VIEWER`.
    role: String,
}

impl Method {
    fn new(rpc: MethodDescriptor) -> Option<Self> {
        let option = rpc.parent_pool().get_extension_by_name("netguard.rules")?;
        let rules = rpc.options().get_extension(&option).as_message()?.clone();
        let field = rules.descriptor().get_field_by_name("role")?;
        let number = rules.get_field(&field).as_enum_number().filter(|number| *number != 0)?;
        let role = field.kind().as_enum()?.get_value(number)?.name().to_owned();
        Some(Self { rpc, rules, role })
    }

    fn rule(&self, name: &str) -> Value {
        self.rules.get_field_by_name(name).expect("`Rules` has this field").into_owned()
    }

    fn is(&self, name: &str) -> bool {
        self.rule(name) == Value::Bool(true)
    }

    fn is_for_admins(&self) -> bool {
        self.rpc.parent_service().full_name() == ADMIN_SERVICE
    }

    fn is_streaming(&self) -> bool {
        self.rpc.is_client_streaming() || self.rpc.is_server_streaming()
    }

    /// Returns its `MethodRules` as an expression.
    fn row(&self) -> String {
        let Self { rpc, role, .. } = self;
        format!(
            "MethodRules {{ method: \"/{}/{}\", access: {role}, is_streaming: {}, is_read_only: {}, \
             is_expensive: {}, cost: {}, accepts_expired: {} }}",
            rpc.parent_service().full_name(),
            rpc.name(),
            self.is_streaming(),
            self.is("read_only"),
            self.is("expensive"),
            self.rule("cost").as_u32().unwrap_or_default().max(1),
            self.is("accepts_expired"),
        )
    }

    /// Returns the implementation of `ChangeMetadata` for its request.
    fn change_metadata(&self) -> String {
        let request = self.rpc.input();
        if self.rpc.is_client_streaming() {
            return format!("impl ChangeMetadata for tonic::Streaming<v1::{}> {{}}\n", request.name());
        }
        let mut methods = String::new();
        for (field, kind) in [("request_id", "[u8]"), ("traceparent", "str")] {
            if request.get_field_by_name(field).is_some() {
                methods += &format!("fn {field}(&self) -> &{kind} {{ &self.{field} }} ");
            }
        }
        if self.is("secret") {
            methods += "fn is_repeatable(&self) -> bool { false } ";
        }
        if let Some(field) = self.rule("secret_if").as_str().filter(|field| !field.is_empty()) {
            methods += &format!("fn is_repeatable(&self) -> bool {{ !self.{field} }} ");
        }
        format!("impl ChangeMetadata for v1::{} {{ {methods}}}\n", request.name())
    }
}

/// Returns the methods of all services.
///
/// Errors: one of them has no role.
pub(crate) fn methods(pool: &DescriptorPool) -> Result<Vec<Method>, String> {
    let rpcs = pool.services().flat_map(|service| service.methods().collect::<Vec<_>>());
    rpcs.map(|rpc| {
        let name = rpc.full_name().to_owned();
        Method::new(rpc).ok_or_else(|| format!("{name} has no role: add `option (rules) = {{ role: ... }};`"))
    })
    .collect()
}

/// Returns the call of the macro `role_table`.
pub(crate) fn role_table(methods: &[Method]) -> String {
    let rows: String = methods.iter().map(|method| method.row() + ",\n").collect();
    let for_people = methods.iter().filter(|method| method.is_for_admins() || method.role == "PERSON");
    let named: String =
        for_people.map(|method| format!("{} = {},\n", method.rpc.name(), method.row())).collect();
    format!("role_table! {{ rows {{\n{rows}}} named {{\n{named}}} }}\n")
}

/// Returns the call of the macro `changes`, with the fields of `PreviewRequest`.
///
/// Errors: a field is not named like a call that changes something.
pub(crate) fn changes(pool: &DescriptorPool, methods: &[Method]) -> Result<String, String> {
    let request =
        pool.get_message_by_name("netguard.v1.PreviewRequest").ok_or("there is no PreviewRequest")?;
    let (mut calls, mut answers) = (String::new(), BTreeSet::new());
    for field in request.fields().filter(|field| field.containing_oneof().is_some()) {
        let handler = field.name();
        let mut changes = methods.iter().filter(|method| method.is_for_admins() && !method.is("read_only"));
        let Method { rpc, .. } = changes
            .find(|method| method.rpc.name().to_lowercase() == handler.replace('_', ""))
            .ok_or_else(|| format!("{} is not named like a change of {ADMIN_SERVICE}", field.full_name()))?;
        let response = rpc.output();
        let answer = response.name().trim_end_matches("Response");
        calls += &format!("{} {handler} {answer},\n", rpc.name());
        answers.insert(format!("{answer} {},\n", response.name()));
    }
    Ok(format!("changes! {{ calls {{\n{calls}}} answers {{\n{}}} }}\n", String::from_iter(answers)))
}

/// Returns the implementations of `ChangeMetadata`. Calls that have the same request share one.
pub(crate) fn change_metadata(methods: &[Method]) -> String {
    let changes = methods.iter().filter(|method| method.is_for_admins() && !method.is("read_only"));
    changes.map(Method::change_metadata).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Returns the definition of the macro `forwarded_calls`.
pub(crate) fn forwarded_calls(methods: &[Method]) -> String {
    let mut calls = String::new();
    for method in methods {
        if !method.is_for_admins() || method.is_streaming() || method.is("own_handler") {
            continue;
        }
        let kind = if method.is("read_only") { "read" } else { "change" };
        let (name, request, response) =
            (snake_case(method.rpc.name()), method.rpc.input(), method.rpc.output());
        calls += &format!("$forward!({kind} {name}({}) -> {});\n", request.name(), response.name());
    }
    format!(
        "/// Calls a macro for each call of `AdminService` whose handler is generated.
        #[macro_export]
        macro_rules! forwarded_calls {{ ($forward:ident) => {{\n{calls}}}; }}\n"
    )
}
