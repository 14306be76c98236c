apiVersion: apps/v1
kind: Deployment
metadata:
  name: gamemesh-region
  labels: { app: gamemesh-region }
spec:
  replicas: 2
  selector:
    matchLabels: { app: gamemesh-region }
  template:
    metadata:
      labels: { app: gamemesh-region }
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '8080'
    spec:
      # Covers the preStop delay and SHUTDOWN_TIMEOUT_SECONDS, so that the server is never killed during shutdown.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: server
          image: gamemesh
          envFrom:
            - configMapRef: { name: gamemesh }
            - configMapRef: { name: gamemesh-region }
            # You create this Secret in each cluster. The pod does not start without it.
            - secretRef: { name: gamemesh }
          env:
            - name: INSTANCE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # Servers in other clusters connect directly to this address, so it must be routable from every site.
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - { name: PUBLIC_URL, value: 'http://$(POD_IP):8080' }
            - { name: MESH_ADDRESS, value: '$(POD_IP):7946' }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: mesh, containerPort: 7946 }
          # A server listens only after Cassandra is up and has the schema. A restart would not help, so this probe
          # waits for an hour. The server exits by itself on an error that waiting cannot fix.
          startupProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: { path: /health, port: http }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            # The ingress controller keeps sending requests for a moment after termination begins.
            preStop: { sleep: { seconds: 5 } }
          resources:
            requests: { cpu: 500m, memory: 256Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gamemesh-region
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: gamemesh-region }
---
apiVersion: v1
kind: Service
metadata:
  name: gamemesh-region
spec:
  selector: { app: gamemesh-region }
  ports:
    - { name: http, port: 8080, targetPort: http }
---
# Only /game/ is public. The console, /api and /metrics stay on the private network.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: gamemesh-region
spec:
  tls:
    - hosts: [set-by-overlay.invalid]
      secretName: gamemesh-region-tls
  rules:
    - host: set-by-overlay.invalid
      http:
        paths:
          - path: /game/
            pathType: Prefix
            backend:
              service:
                name: gamemesh-region
                port: { name: http }
