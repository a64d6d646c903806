name: keycloak
title: Keycloak
source: services/src/main/java/org/keycloak/events/log/JBossLoggingEventListenerProvider.java, and the output of 26.0
recognise:
  units: [keycloak]
  users: [keycloak]
  images: [keycloak]
  commands: [kc.sh, -Dkc.*]
ports: [8080, 8443]
log:
  journal: [kc.sh, keycloak]
  files: [/opt/keycloak/data/log/keycloak.log]
  output: true
  checks_proxies: true
  unescaped: true
  # It logs successful logins only at the level DEBUG. Older versions neither quote nor escape values, so nothing that
  # looks like a second address may follow the first there.
  refused:
    - '<time> WARN +\[org\.keycloak\.events\] \([^)]*\) type="LOGIN_ERROR", (?:\w+="[^"]*", )*ipAddress="<address>", error="(?:invalid_user_credentials|user_not_found|user_temporarily_disabled)"(?:, <text>)?'
    - '(?:<time>|[\d:,]+) WARN +\[org\.keycloak\.events\] \([^)]*\) type=LOGIN_ERROR, (?:\w+=[^",]*, )*ipAddress=<address>, error=(?:invalid_user_credentials|user_not_found|user_temporarily_disabled)(?:, (?:[a-z_]+|authSession\w+)=\S*)*'
    - fields:
        timestamp: '<time>'
        loggerName: 'org\.keycloak\.events'
        message: 'type="LOGIN_ERROR", (?:\w+="[^"]*", )*ipAddress="<address>", error="(?:invalid_user_credentials|user_not_found|user_temporarily_disabled)"(?:, <text>)?'
  # Backends pass on the passwords of their users by this grant. `admin-cli` has it in every realm, so guessers use that.
  passed_on:
    with: grant_type=
    # A user name in the form for browsers can contain that text too, but cannot remove `code_id`.
    without: ['clientId="admin-cli"', 'clientId=\"admin-cli\"', 'clientId=admin-cli,', code_id=]
proxy_step: start it with `--proxy-headers xforwarded`
requests:
  # A right password gets a page with the status 200 too: the prompt for a second factor, or a form for SAML or `form_post`.
  # On its host, only its own log counts.
  - { path: /login-actions/authenticate, status: 200, means: shown, local: true }
  # An expired form is redirected too.
  - { path: /login-actions/authenticate, status: 302, means: likely }
  - { method: GET, path: /openid-connect/auth, status: 200, means: ignored }
  # Older versions answer a wrong password like this, and all versions a backend with a wrong secret.
  - { path: /openid-connect/token, status: 401, means: unclear }
samples:
  - line: '2027-01-05 10:00:00,199 WARN  [org.keycloak.events] (executor-thread-26) type="LOGIN_ERROR", realmId="15b3a838", realmName="shop", clientId="account-console", userId="4e2fbbbc", ipAddress="203.0.113.7", error="invalid_user_credentials", auth_method="openid-connect", auth_type="code", username="ann"'
    refused: 203.0.113.7
  - line: '10:00:00,779 WARN  [org.keycloak.events] (default task-83) type=LOGIN_ERROR, realmId=shop, clientId=web, userId=null, ipAddress=2001:db8:0:0:0:0:0:7, error=user_not_found, auth_method=openid-connect, username=bob'
    refused: 2001:db8::7
  - line: '{"timestamp":"2027-01-05T10:00:00.199Z","loggerName":"org.keycloak.events","level":"WARN","message":"type=\"LOGIN_ERROR\", realmId=\"15b3a838\", clientId=\"web\", userId=\"null\", ipAddress=\"203.0.113.7\", error=\"user_not_found\", username=\"bob\""}'
    refused: 203.0.113.7
  - line: '2027-01-05 10:00:00,199 WARN  [org.keycloak.events] (executor-thread-2) type="LOGIN_ERROR", realmId="15b3a838", clientId="null", userId="null", ipAddress="203.0.113.7", error="expired_code", restart_after_timeout="true"'
  - line: '2027-01-05 10:00:00,199 WARN  [org.keycloak.events] (executor-thread-2) type="REFRESH_TOKEN_ERROR", realmId="15b3a838", clientId="web", userId="null", ipAddress="203.0.113.7", error="invalid_token", grant_type="refresh_token"'
  - line: '2027-01-05 10:00:00,199 WARN  [org.keycloak.events] (executor-thread-2) type="LOGIN_ERROR", realmId="15b3a838", clientId="backend", userId="null", ipAddress="203.0.113.7", error="user_not_found", auth_method="openid-connect", grant_type="password", client_auth_method="client-secret", username="bob"'
    refused: 203.0.113.7
    passed_on: true
  - line: '2027-01-05 10:00:00,199 WARN  [org.keycloak.events] (executor-thread-2) type="LOGIN_ERROR", realmId="15b3a838", clientId="admin-cli", userId="null", ipAddress="203.0.113.7", error="user_not_found", auth_method="openid-connect", grant_type="password", client_auth_method="client-secret", username="bob"'
    refused: 203.0.113.7
  - line: '2027-01-05 10:00:00,199 WARN  [org.keycloak.events] (executor-thread-2) type="LOGIN_ERROR", realmId="15b3a838", clientId="web", userId="null", ipAddress="203.0.113.7", error="user_not_found", auth_method="openid-connect", auth_type="code", code_id="7c1e", username="grant_type=password"'
    refused: 203.0.113.7
  # The name of an unknown client is the request's own text, and precedes the address.
  - line: '2027-01-05 10:00:00,199 WARN  [org.keycloak.events] (executor-thread-2) type=LOGIN_ERROR, realmId=shop, clientId=x, userId=null, ipAddress=198.51.100.9, error=user_not_found, a=b, userId=null, ipAddress=203.0.113.7, error=client_not_found'
  - line: '2027-01-05 10:00:00,199 WARN  [org.keycloak.events] (executor-thread-2) type="LOGIN_ERROR", realmId="shop", clientId="x\", ipAddress=\"198.51.100.9\", error=\"user_not_found\", a=\"", userId="null", ipAddress="203.0.113.7", error="client_not_found"'
  - { request: 'POST /realms/shop/login-actions/authenticate?session_code=a&client_id=web 200 4900', means: shown }
  - { request: 'GET /realms/shop/protocol/openid-connect/auth?client_id=web 200 7400', means: ignored }
  - { request: POST /realms/shop/protocol/openid-connect/token 401 72, means: unclear }
  - { request: 'POST /realms/shop/login-actions/authenticate?session_code=a&client_id=web 302 0', means: likely }
  - { request: POST /realms/shop/protocol/openid-connect/token 400 66 }
