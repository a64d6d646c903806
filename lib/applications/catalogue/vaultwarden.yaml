name: vaultwarden
title: Vaultwarden
source: src/api/identity.rs, src/api/admin.rs and src/error.rs
recognise:
  processes: [vaultwarden]
  units: [vaultwarden]
  users: [vaultwarden]
  images: [vaultwarden/server, vaultwarden]
ports: [80, 8000]
log:
  journal: [vaultwarden]
  files: [/var/log/vaultwarden.log, /var/log/vaultwarden/vaultwarden.log]
  output: true
  unescaped: true
  refused:
    - '(?:\[<time>\])?\[[\w:]+\]\[ERROR\] Username or password is incorrect\. Try again\. IP: <address>\. Username: <account>\.'
    - '(?:\[<time>\])?\[[\w:]+\]\[ERROR\] Invalid admin token\. IP: <address>'
  accepted:
    - '(?:\[<time>\])?\[[\w:]+\]\[INFO\] User <account> logged in successfully\. IP: <address>'
proxy_step: let the proxy send the header `X-Real-IP`
requests:
  # Wrong passwords and expired tokens are refused at one path, with bodies of different sizes. Apache and HAProxy
  # include the headers in the size. Bitwarden's own server answers alike, with shorter bodies, and other servers of OAuth
  # answer an expired token like that.
  - { path: /identity/connect/token, status: 200, means: accepted }
  - { path: /identity/connect/token, status: 400, bytes: 1-64, means: ignored }
  - { path: /identity/connect/token, status: 400, bytes: 65-700, means: refused_or_expired }
  - { path: /identity/connect/token, status: 400, means: unclear }
  - { path: /identity/connect/token, status: 429, means: refused }
  - { path: /identity/connect/token, status: 401, means: ignored }
  - { path: /admin, whole: true, anonymous: true, status: [401, 429], means: refused }
  - { path: /accounts/prelogin, status: 200, means: ignored }
samples:
  - line: '[2027-01-05 10:00:00.123][vaultwarden::api::identity][ERROR] Username or password is incorrect. Try again. IP: 203.0.113.7. Username: ann@example.com.'
    refused: 203.0.113.7
    account: ann@example.com
  - line: '[2027-01-05 10:00:00.123][error][ERROR] Username or password is incorrect. Try again. IP: 2001:db8::7. Username: x. IP: 198.51.100.9. Username: y.'
    refused: 2001:db8::7
  - line: '[2027-01-05 10:00:00.123][vaultwarden::api::admin][ERROR] Invalid admin token. IP: 203.0.113.7'
    refused: 203.0.113.7
  - line: '[2027-01-05 10:00:00.123][vaultwarden::api::identity][INFO] User ann@example.com logged in successfully. IP: 203.0.113.7'
    accepted: 203.0.113.7
    account: ann@example.com
  - line: '[2027-01-05 10:00:00.123][auth][ERROR] Unauthorized Error: Invalid claim'
  - line: '[2027-01-05 10:00:00.123][error][ERROR] 2FA token not provided'
  - { request: POST /identity/connect/token 400 330, means: refused_or_expired }
  - { request: POST /identity/connect/token 400 200, means: refused_or_expired }
  - { request: POST /identity/connect/token 200 4100, means: accepted }
  - { request: POST /identity/connect/token 400 25, means: ignored }
  - { request: POST /identity/connect/token 400 1900, means: unclear }
  - { request: POST /vault/identity/connect/token/ 429 280, means: refused }
  - { request: POST /identity/connect/token 401 330, means: ignored }
  - { request: POST /admin 401 3100, means: refused }
  - { request: POST /identity/accounts/prelogin 200 70, means: ignored }
