# A web server with HTTPS and HTTP on node-2, behind an Ingress and at NodePorts. Nothing here is written for NetGuard.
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
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node-2]}]}}
      containers:
        - name: web
          image: localhost/nginx:1
          command: [nginx, -e, stderr, -c, /config/nginx.conf]
          readinessProbe: {httpGet: {port: 8080}, timeoutSeconds: 5}
          lifecycle: {preStop: {sleep: {seconds: 8}}}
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
---
apiVersion: v1
kind: Service
metadata: {name: storefront}
spec:
  selector: {app: storefront}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: storefront}
spec:
  ingressClassName: traefik
  tls: [{hosts: [shop.example], secretName: storefront}]
  rules:
    - host: shop.example
      http: &everything {paths: [{path: /, pathType: Prefix, backend: {service: {name: storefront, port: {name: http}}}}]}
    # Scanners and health checks know only an address.
    - http: *everything
