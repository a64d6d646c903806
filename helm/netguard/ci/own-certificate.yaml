# Forward authentication with a certificate of the operator, and hosts that join at a node port.
responder:
  forwardAuth:
    enabled: true
    tlsSecret: forward-auth
    trustedProxies: [10.42.0.0/16]
coordinator:
  external:
    enabled: true
    type: NodePort
    address: "[2001:db8::7]:30743"
