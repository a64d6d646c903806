# A web server with HTTPS and HTTP on node-2. Nothing here is written for NetGuard.
apiVersion: v1
kind: ConfigMap
metadata: {name: storefront}
data:
  nginx.conf: |
    daemon off;
    pid /tmp/pid;
    events {}
    http {
      log_format main '$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent '
                      '"$http_referer" "$http_user_agent" "$http_x_forwarded_for"';
      access_log /dev/stdout main;
      client_body_temp_path /tmp/body;
      fastcgi_temp_path /tmp/fastcgi;
      proxy_temp_path /tmp/proxy;
      scgi_temp_path /tmp/scgi;
      uwsgi_temp_path /tmp/uwsgi;
      server {
        listen 8443 ssl;
        ssl_certificate /tls/tls.crt;
        ssl_certificate_key /tls/tls.key;
        return 200 "welcome\n";
      }
      server {
        listen 8080;
        location = / { return 200 "welcome\n"; }
        location / { return 404; }
      }
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: storefront}
spec:
  selector: {matchLabels: {app: storefront}}
  template:
    metadata: {labels: {app: storefront}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node-2}
      containers:
        - name: web
          image: localhost/nginx:1
          command: [nginx, -e, stderr, -c, /config/nginx.conf]
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: tls, mountPath: /tls}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, configMap: {name: storefront}}
        - {name: tls, secret: {secretName: storefront}}
        - {name: tmp, emptyDir: {}}
---
apiVersion: v1
kind: Service
metadata: {name: shows-clients}
spec:
  type: NodePort
  externalTrafficPolicy: Local
  selector: {app: storefront}
  ports: [{name: https, port: 8443, nodePort: 30443}, {name: http, port: 8080, nodePort: 30081}]
---
apiVersion: v1
kind: Service
metadata: {name: hides-clients}
spec:
  type: NodePort
  externalTrafficPolicy: Cluster
  selector: {app: storefront}
  ports: [{name: https, port: 8443, nodePort: 30444}, {name: http, port: 8080, nodePort: 30080}]
