# Finds the visitor and the page in nginx's access log.
name: shop/pages
description: "Pages that visitors of the shop open"
filter: "evt.Parsed.program == 'nginx'"
onsuccess: next_stage
grok:
  pattern: '^%{IP:visitor} - \S+ \[[^\]]+\] "GET %{URIPATH:page}\S* HTTP/[0-9.]+" 200 '
  apply_on: message
statics:
  - meta: log_type
    value: shop_page
  - meta: source_ip
    expression: evt.Parsed.visitor
