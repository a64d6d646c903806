//! Services for people and other programs, and the check of who may call them.
//!
//! * [`admin`] serves admins; [`session`] serves consoles, which sign people in; [`bouncers`] serves CrowdSec bouncers;
//!   [`relay`] and [`alerts`] serve relays
//! * [`cluster_service`] serves the other coordinators; [`enroll`] issues certificates to agents
//! * `health` and `reflection` are gRPC's own services
//! * [`authorise`] checks every call against the role of its caller
//! * [`refusal`] maps errors to gRPC codes

pub mod admin;
pub mod alerts;
pub mod authorise;
pub mod bouncers;
pub mod cluster_service;
pub mod enroll;
pub(crate) mod health;
pub(crate) mod reflection;
pub mod refusal;
pub mod relay;
pub mod session;
