//! `SessionService`: signs people in for consoles. It only converts.

use crate::{
    caller::Caller,
    service::{Service, changes::ChangeReport},
    sign_in::{
        AfterPassword, BegunSession, MAX_PASSWORD_BYTES, MIN_PASSWORD_CHARS, NewKey, Secret, SignIn,
        SignInError, oidc::BegunSignIn,
    },
};
use netguard_ledger::people::{Account, Person};
use netguard_proto::{
    RETRY_AFTER_METADATA,
    convert::wire_time,
    v1::{self, session_service_server::SessionService},
};
use std::pin::Pin;
use tokio_stream::{Stream, StreamExt as _};
use tonic::{Request, Response, Status};

/// The service for consoles, which is reached through the agents' listener.
#[derive(Debug, Clone)]
pub struct SessionApi {
    service: Service,
    sign_in: SignIn,
}

type RpcResult<T> = Result<Response<T>, Status>;

impl From<SignInError> for Status {
    fn from(error: SignInError) -> Self {
        let mut status = Self::new(error.kind().grpc_code(), error.to_string());
        if let SignInError::TooMany { wait } = error {
            status.metadata_mut().insert(RETRY_AFTER_METADATA, (wait.as_secs() + 1).into());
        }
        status
    }
}

impl SessionApi {
    pub(crate) const fn new(service: Service, sign_in: SignIn) -> Self {
        Self { service, sign_in }
    }

    /// Returns a session that has just begun, with its secrets.
    #[allow(clippy::result_large_err, reason = "tonic's own error type")]
    fn begun(&self, begun: BegunSession) -> RpcResult<v1::SignInResponse> {
        let BegunSession { token, browser } = begun;
        let session = self.service.session_with(&token.hash());
        let session = session.ok_or_else(|| Status::unauthenticated("the session was ended meanwhile"))?;
        Ok(Response::new(v1::SignInResponse {
            token: token.into_text(),
            session: Some(session.into()),
            browser: browser.map(Secret::into_text).unwrap_or_default(),
            pending: String::new(),
        }))
    }
}

impl SessionService for SessionApi {
    type WatchChangesStream = Pin<Box<dyn Stream<Item = Result<v1::Changes, Status>> + Send>>;

    async fn get_sign_in_options(
        &self,
        _: Request<v1::GetSignInOptionsRequest>,
    ) -> RpcResult<v1::SignInOptions> {
        let to_u32 = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        Ok(Response::new(v1::SignInOptions {
            oidc_name: self.sign_in.provider_name().unwrap_or_default().to_owned(),
            min_password_chars: to_u32(MIN_PASSWORD_CHARS),
            max_password_bytes: to_u32(MAX_PASSWORD_BYTES),
        }))
    }

    async fn sign_in(&self, request: Request<v1::SignInRequest>) -> RpcResult<v1::SignInResponse> {
        let caller = Caller::of(&request)?;
        let v1::SignInRequest { name, password, browser, .. } = request.into_inner();
        match self.sign_in.by_password(&caller, &name, password, &browser).await? {
            AfterPassword::Session(begun) => self.begun(begun),
            AfterPassword::Pending(pending) => {
                Ok(Response::new(v1::SignInResponse { pending, ..v1::SignInResponse::default() }))
            }
        }
    }

    async fn finish_sign_in(
        &self,
        request: Request<v1::FinishSignInRequest>,
    ) -> RpcResult<v1::SignInResponse> {
        let caller = Caller::of(&request)?;
        let v1::FinishSignInRequest { pending, code, browser } = request.into_inner();
        self.begun(self.sign_in.by_code(&caller, &pending, &code, &browser).await?)
    }

    async fn begin_oidc(&self, request: Request<v1::BeginOidcRequest>) -> RpcResult<v1::BeginOidcResponse> {
        let BegunSignIn { url, pending } = self.sign_in.begin_oidc(&request.get_ref().redirect_uri).await?;
        Ok(Response::new(v1::BeginOidcResponse { url, pending }))
    }

    async fn finish_oidc(&self, request: Request<v1::FinishOidcRequest>) -> RpcResult<v1::SignInResponse> {
        let caller = Caller::of(&request)?;
        let v1::FinishOidcRequest { code, state, pending } = request.into_inner();
        self.begun(self.sign_in.finish_oidc(&caller, code, &state, &pending).await?)
    }

    async fn read_link(&self, request: Request<v1::ReadLinkRequest>) -> RpcResult<v1::ReadLinkResponse> {
        let caller = Caller::of(&request)?;
        let Person { name, role, account, link, second_factor, .. } =
            self.sign_in.read_link(&caller, &request.get_ref().link).await?;
        Ok(Response::new(v1::ReadLinkResponse {
            name,
            role: role.name().to_owned(),
            expires_at: wire_time(link.map(|link| link.expires_at)),
            has_password: matches!(account, Account::Local { password_hash: Some(_) }),
            has_second_factor: second_factor.is_some(),
        }))
    }

    async fn use_link(&self, request: Request<v1::UseLinkRequest>) -> RpcResult<v1::SignInResponse> {
        let caller = Caller::of(&request)?;
        let v1::UseLinkRequest { link, password, code } = request.into_inner();
        self.begun(self.sign_in.by_link(&caller, &link, password, &code).await?)
    }

    async fn watch_changes(
        &self,
        request: Request<v1::WatchChangesRequest>,
    ) -> RpcResult<Self::WatchChangesStream> {
        let caller = Caller::of(&request)?;
        let reports = self.service.watch_changes()?;
        self.service.note_console_url(&caller, request.into_inner().public_url);
        Ok(Response::new(Box::pin(reports.map(|report| Ok(report.into())))))
    }

    async fn get_session(&self, request: Request<v1::GetSessionRequest>) -> RpcResult<v1::Session> {
        let caller = Caller::of(&request)?;
        let session = caller.person.and_then(|person| self.service.session_with(&person.secret));
        session.map(|session| Response::new(session.into())).ok_or_else(|| SignInError::NoSession.into())
    }

    async fn set_password(
        &self,
        request: Request<v1::SetPasswordRequest>,
    ) -> RpcResult<v1::SetPasswordResponse> {
        let caller = Caller::of(&request)?;
        let v1::SetPasswordRequest { current, new } = request.into_inner();
        self.sign_in.set_password(&caller, current, new).await?;
        Ok(Response::new(v1::SetPasswordResponse {}))
    }

    async fn begin_second_factor(
        &self,
        request: Request<v1::BeginSecondFactorRequest>,
    ) -> RpcResult<v1::NewSecondFactor> {
        let caller = Caller::of(&request)?;
        let password = request.into_inner().password;
        let NewKey { key, uri, pending } = self.sign_in.begin_second_factor(&caller, password).await?;
        Ok(Response::new(v1::NewSecondFactor { key, uri, pending }))
    }

    async fn confirm_second_factor(
        &self,
        request: Request<v1::ConfirmSecondFactorRequest>,
    ) -> RpcResult<v1::RecoveryCodes> {
        let caller = Caller::of(&request)?;
        let v1::ConfirmSecondFactorRequest { pending, code } = request.into_inner();
        let codes = self.sign_in.confirm_second_factor(&caller, &pending, &code).await?;
        Ok(Response::new(v1::RecoveryCodes { codes }))
    }

    async fn renew_recovery_codes(
        &self,
        request: Request<v1::PasswordAndCode>,
    ) -> RpcResult<v1::RecoveryCodes> {
        let caller = Caller::of(&request)?;
        let v1::PasswordAndCode { password, code } = request.into_inner();
        let codes = self.sign_in.renew_recovery_codes(&caller, password, &code).await?;
        Ok(Response::new(v1::RecoveryCodes { codes }))
    }

    async fn remove_second_factor(
        &self,
        request: Request<v1::PasswordAndCode>,
    ) -> RpcResult<v1::RemoveSecondFactorResponse> {
        let caller = Caller::of(&request)?;
        let v1::PasswordAndCode { password, code } = request.into_inner();
        self.sign_in.remove_second_factor(&caller, password, &code).await?;
        Ok(Response::new(v1::RemoveSecondFactorResponse {}))
    }

    async fn sign_out(&self, request: Request<v1::SignOutRequest>) -> RpcResult<v1::SignOutResponse> {
        self.sign_in.sign_out(&Caller::of(&request)?).await?;
        Ok(Response::new(v1::SignOutResponse {}))
    }
}

impl From<ChangeReport> for v1::Changes {
    fn from(report: ChangeReport) -> Self {
        Self {
            topics: report.topics.into_iter().map(|topic| topic.name().to_owned()).collect(),
            revision: report.revision,
            log_index: report.log_index,
            current: report.is_current,
        }
    }
}
