name: authentik
title: Authentik
source: authentik/events/models.py, authentik/stages/identification/stage.py and authentik/flows/stage.py
recognise:
  processes: [authentik, authentik-serve]
  units: [authentik, authentik-server]
  images: [goauthentik/server, authentik/server]
ports: [9000, 9443]
log:
  output: true
  # Its times are in UTC and do not say so, and are therefore not read. An unknown name causes the event
  # `invalid_identifier`, and then the same event as any other when the password follows.
  refused:
    - fields: { event: Created Event, action: login_failed, client_ip: '<address>' }
  accepted:
    - fields: { event: Created Event, action: login, client_ip: '<address>', user.username: '<account>' }
proxy_step: add the proxy to `AUTHENTIK_LISTEN__TRUSTED_PROXY_CIDRS`
requests:
  # A step that is passed redirects to the next. Other flows also ask for consent, or enrol a user.
  # Only its own log shows the logins of users who go on to another application.
  - { path: /api/v3/flows/executor/default-authentication-flow, status: 200, means: pending, local: true }
  - { path: /api/v3/flows/executor/*, status: 200, means: unclear }
  - { method: GET, path: /api/v3/core/users/me, status: 200, means: accepted }
  - { method: GET, path: /if/user, whole: true, status: 200, means: accepted }
samples:
  - line: '{"action": "login_failed", "auth_via": "unauthenticated", "client_ip": "203.0.113.7", "context": {"username": "ann"}, "event": "Created Event", "level": "info", "logger": "authentik.events.models", "timestamp": "2027-01-05T10:00:00.123456", "user": {"pk": 5, "username": "ann"}}'
    refused: 203.0.113.7
  - line: '{"action": "login_failed", "client_ip": "2001:db8::7", "context": {"username": "x\", \"client_ip\": \"198.51.100.9"}, "event": "Created Event", "level": "info", "logger": "authentik.events.models", "user": {"pk": 1, "username": "AnonymousUser"}}'
    refused: 2001:db8::7
  - line: '{"action": "login", "client_ip": "203.0.113.7", "context": {"auth_method": "password"}, "event": "Created Event", "level": "info", "logger": "authentik.events.models", "user": {"pk": 5, "username": "ann"}}'
    accepted: 203.0.113.7
    account: ann
  - line: '{"action": "invalid_identifier", "client_ip": "203.0.113.7", "event": "invalid_login", "identifier": "bob", "level": "info", "logger": "authentik.flows.stage"}'
  - line: '{"action": "authorize_application", "client_ip": "203.0.113.7", "context": {"action": "login_failed"}, "event": "Created Event", "level": "info", "user": {"pk": 5, "username": "ann"}}'
  - { request: 'POST /api/v3/flows/executor/default-authentication-flow/?query= 200 520', means: pending }
  - { request: POST /api/v3/flows/executor/default-provider-authorization-explicit-consent/ 200 210, means: unclear }
  - { request: GET /api/v3/core/users/me/ 200 800, means: accepted }
  - { request: GET /if/user/ 200 1400, means: accepted }
  - { request: POST /api/v3/flows/executor/default-authentication-flow/ 302 0 }
