# Nobody reads forty products in a few seconds.
type: leaky
name: shop/scraper
description: "A visitor copies the catalogue"
filter: "evt.Meta.log_type == 'shop_page' && evt.Parsed.page startsWith '/product/'"
groupby: evt.Meta.source_ip
distinct: evt.Parsed.page
capacity: 40
leakspeed: 1s
blackhole: 1m
labels:
  service: http
  behavior: "http:crawl"
  confidence: 3
  spoofable: 0
  remediation: true
