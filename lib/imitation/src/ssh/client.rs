//! Answers the logins and channels of one SSH client.

use super::programs::{MAX_UPLOAD, SFTP_SERVER, select};
use crate::{
    dialogue::{Dialogue, MAX_LINE, Step},
    driver::{MAX_PACKET, next_step},
    intent::{log_in, report_harmless, report_user},
};
use netguard_persona::{Observation, Visit};
use russh::{
    ChannelId, Error, MethodKind, Pty,
    client::GexParams,
    kex::dh::groups::{DH_GROUP14, DH_GROUP16, DhGroup},
    keys::HashAlg,
    server::{Auth, ChannelOpenHandle, Handler, Msg, PublicKeyOffer, Session},
};
use std::{collections::BTreeMap, time::Duration};

/// The channels of a session, one after another. russh keeps some memory for each until the session ends.
const MAX_OPENED: usize = 256;
/// The output that may wait for a client: that of eight commands at their limit.
const MAX_UNSENT: usize = 512 << 10;
/// The memory that a packet takes beside its data.
const PACKET_OVERHEAD: usize = 96;

type Result<T = ()> = std::result::Result<T, Error>;

#[derive(Default)]
struct Channel {
    has_terminal: bool,
    program: Option<Box<dyn Dialogue>>,
    input: Vec<u8>,
}

impl Channel {
    fn finish(&mut self) -> Option<Step> {
        Some(self.program.take()?.finish(&self.input))
    }
}

impl Drop for Channel {
    /// Reports a command that still waits for the end of its input.
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.finish();
        }
    }
}

pub(super) struct Client {
    visit: Visit,
    user: String,
    channels: BTreeMap<ChannelId, Channel>,
    opened: Vec<ChannelId>,
    /// The output since russh last had none left. It would queue any amount.
    unsent: usize,
}

/// Ends the session unless it is within a limit.
fn require(is_within_limit: bool) -> Result {
    is_within_limit.then_some(()).ok_or(Error::Disconnect)
}

impl Client {
    pub(super) fn new(visit: Visit) -> Self {
        Self { visit, user: String::new(), channels: BTreeMap::new(), opened: Vec::new(), unsent: 0 }
    }

    /// Resets the count of output if no channel has any. russh writes all other output before it reads a packet.
    fn forget_sent(&mut self, session: &Session) {
        if !self.opened.iter().any(|id| session.has_pending_data(*id)) {
            self.unsent = 0;
        }
    }

    /// Sends a step, and returns whether the channel stays open.
    fn send(&mut self, id: ChannelId, step: Step, session: &mut Session) -> Result<bool> {
        let length = step.output.len() + step.errors.len();
        self.unsent +=
            length + PACKET_OVERHEAD * length.div_ceil(session.max_packet_size(&id).max(1) as usize);
        require(self.unsent <= MAX_UNSENT)?;
        if !step.output.is_empty() {
            session.data(id, step.output)?;
        }
        if !step.errors.is_empty() {
            session.extended_data(id, 1, step.errors)?;
        }
        if let Some(status) = step.exit {
            self.channels.remove(&id);
            session.exit_status_request(id, status.into())?;
            session.eof(id)?;
            session.close(id)?;
        }
        Ok(step.exit.is_none())
    }

    /// Returns a program and its unused input to its channel.
    fn suspend(&mut self, id: ChannelId, program: Box<dyn Dialogue>, input: Vec<u8>) -> Result {
        if let Some(channel) = self.channels.get_mut(&id) {
            (channel.program, channel.input) = (Some(program), input);
        }
        let held =
            |it: &Channel| it.input.len() + it.program.as_ref().map_or(0, |program| program.held_bytes());
        require(self.channels.values().map(held).sum::<usize>() <= MAX_UPLOAD + MAX_PACKET)
    }

    fn report_forward(&self, host: &str, port: u32) -> Result {
        require(host.len() <= MAX_LINE)?;
        self.visit.report(Observation::Forward { host: host.to_owned(), port: port.try_into().unwrap_or(0) });
        Ok(())
    }
}

impl Handler for Client {
    type Error = Error;

    async fn lookup_dh_gex_group(&mut self, sizes: &GexParams) -> Result<Option<DhGroup>> {
        Ok(Some(if sizes.min_group_size() <= 2048 { DH_GROUP14 } else { DH_GROUP16 }))
    }

    async fn auth_none(&mut self, user: &str) -> Result<Auth> {
        require(user.len() <= MAX_LINE)?;
        report_user(&self.visit, user);
        Ok(Auth::reject())
    }

    /// Refuses every key, since a client signs by itself with a key that the server accepts.
    async fn auth_publickey_offered(&mut self, user: &str, offer: PublicKeyOffer<'_>) -> Result<Auth> {
        require(user.len() <= MAX_LINE)?;
        let fingerprint = offer.public_key.fingerprint(HashAlg::Sha256).to_string();
        self.visit.report(Observation::OfferedKey { user: user.to_owned(), fingerprint });
        Ok(Auth::reject())
    }

    async fn auth_password(&mut self, user: &str, password: &str) -> Result<Auth> {
        require(user.len().max(password.len()) <= MAX_LINE)?;
        if log_in(&self.visit, user, password) {
            user.clone_into(&mut self.user);
            return Ok(Auth::Accept);
        }
        // OpenSSH refuses an empty password without the delay of PAM.
        if !password.is_empty() {
            tokio::time::sleep(Duration::from_millis(rand::random_range(1_600..2_600))).await;
        }
        let methods = [MethodKind::PublicKey, MethodKind::Password][..].into();
        Ok(Auth::Reject { proceed_with_methods: Some(methods), partial_success: false })
    }

    async fn channel_open_session(
        &mut self,
        channel: russh::Channel<Msg>,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result {
        require(self.opened.len() < MAX_OPENED)?;
        self.opened.push(channel.id());
        self.channels.insert(channel.id(), Channel::default());
        reply.accept().await;
        Ok(())
    }

    /// Refuses the channel, by dropping its handle.
    async fn channel_open_direct_tcpip(
        &mut self,
        _: russh::Channel<Msg>,
        host: &str,
        port: u32,
        _: &str,
        _: u32,
        _: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result {
        self.report_forward(host, port)
    }

    async fn tcpip_forward(&mut self, host: &str, port: &mut u32, _: &mut Session) -> Result<bool> {
        self.report_forward(host, *port).map(|()| false)
    }

    async fn pty_request(
        &mut self,
        id: ChannelId,
        _: &str,
        _: u32,
        _: u32,
        _: u32,
        _: u32,
        _: &[(Pty, u32)],
        session: &mut Session,
    ) -> Result {
        self.channels.entry(id).and_modify(|channel| channel.has_terminal = true);
        session.channel_success(id)
    }

    async fn env_request(&mut self, id: ChannelId, _: &str, _: &str, session: &mut Session) -> Result {
        session.channel_success(id)
    }

    async fn x11_request(
        &mut self,
        id: ChannelId,
        _: bool,
        _: &str,
        _: &str,
        _: u32,
        session: &mut Session,
    ) -> Result {
        session.channel_failure(id)
    }

    async fn subsystem_request(&mut self, id: ChannelId, name: &str, session: &mut Session) -> Result {
        if name == "sftp" {
            return self.exec_request(id, SFTP_SERVER.as_bytes(), session).await;
        }
        report_harmless(&self.visit, format!("subsystem {name:.255}"), "");
        session.channel_failure(id)
    }

    async fn shell_request(&mut self, id: ChannelId, session: &mut Session) -> Result {
        self.exec_request(id, &[], session).await
    }

    async fn exec_request(&mut self, id: ChannelId, command: &[u8], session: &mut Session) -> Result {
        require(command.len() <= MAX_LINE)?;
        tokio::task::yield_now().await;
        let Some(channel) = self.channels.get(&id).filter(|channel| channel.program.is_none()) else {
            return session.channel_failure(id);
        };
        let mut program = select(&self.visit, &self.user, command, channel.has_terminal);
        session.channel_success(id)?;
        self.forget_sent(session);
        self.send(id, program.start(), session)?;
        self.suspend(id, program, Vec::new())
    }

    async fn data(&mut self, id: ChannelId, data: &[u8], session: &mut Session) -> Result {
        let Some(channel) = self.channels.get_mut(&id) else { return Ok(()) };
        let Some(mut program) = channel.program.take() else { return Ok(()) };
        let mut input = std::mem::take(&mut channel.input);
        input.extend(data);
        self.forget_sent(session);
        let mut rest = input.as_slice();
        while let Some(step) = next_step(&mut *program, &mut rest).await {
            if !self.send(id, step, session)? {
                break;
            }
        }
        if rest.len() < input.len() {
            input = rest.to_vec();
        }
        self.suspend(id, program, input)
    }

    async fn channel_eof(&mut self, id: ChannelId, session: &mut Session) -> Result {
        let Some(step) = self.channels.get_mut(&id).and_then(Channel::finish) else { return Ok(()) };
        self.forget_sent(session);
        self.send(id, step, session).map(drop)
    }

    async fn channel_close(&mut self, id: ChannelId, _: &mut Session) -> Result {
        self.channels.remove(&id);
        Ok(())
    }
}
