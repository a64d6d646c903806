name: wordpress
title: WordPress
source: wp-login.php and xmlrpc.php of 6.1
recognise:
  images: [wordpress]
  paths: [/usr/share/wordpress/wp-login.php, /var/www/*/wp-login.php, /var/www/html/*/wp-login.php]
ports: [80, 443]
# It writes no log of its own. The output of the official image is Apache's access log.
requests:
  - { path: /wp-login.php/**, status: 200, means: refused }
  # Any client is redirected after it has requested a new password, or sent the password of a post. It can name that
  # action in the body.
  - { path: /wp-login.php/**, status: 302, means: likely }
  # These pages redirect a client that has no session.
  - { method: GET, path: /wp-admin, status: 200, means: accepted }
  - { method: GET, path: /wp-admin/index.php, status: 200, means: accepted }
  - { method: GET, path: /wp-admin/profile.php, status: 200, means: accepted }
  # XML-RPC answers apps and guessers alike. Its fault for a wrong password has 403 bytes, or 415 in chunks.
  - { path: /xmlrpc.php, status: 200, bytes: 403, means: refused }
  - { path: /xmlrpc.php, status: 200, bytes: 415, means: refused }
  - { path: /xmlrpc.php, status: 200, means: shown }
samples:
  - { request: POST /wp-login.php 200 2900, means: refused }
  - { request: 'POST //blog/wp-login.php/x?action=y 200 2900', means: refused }
  - { request: POST /wp-login.php 302 0, means: likely }
  - { request: 'POST /wp-login.php?x=1&action=postpass 302 0', means: likely }
  - { request: GET /wp-admin/ 200 60000, means: accepted }
  - { request: GET /blog/wp-admin/index.php 200 60000, means: accepted }
  - { request: GET /wp-admin/profile.php 200 50000, means: accepted }
  - { request: GET /wp-admin/install.php 200 1200 }
  - { request: POST /xmlrpc.php 200 403, means: refused }
  - { request: POST /xmlrpc.php 200 415, means: refused }
  - { request: POST /xmlrpc.php 200 790, means: shown }
  - { request: POST /wp-admin/admin-ajax.php 200 47 }
