# The regional servers that every site runs. Apply an overlay, not this directory. See docs/operate/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - region.yaml
  - network-policy.yaml
configMapGenerator:
  # Read by every server, including main. Each overlay adds its Cassandra data center.
  - name: gamemesh
    literals:
      - STORAGE=cassandra
      # A pod waits for Cassandra for as long as its startup probe allows, instead of entering a crash loop.
      - STORAGE_WAIT_SECONDS=3600
      - CASSANDRA_CONSISTENCY=LOCAL_QUORUM
      # The names must match the data centers in `nodetool status`.
      - CASSANDRA_REPLICATION=NetworkTopologyStrategy:eu=3,us=3,asia=3
      - AUTH=required
      # Set it to true to admit players without an account. See "Guests" in docs/build/sessions.md.
      - GUESTS=false
      # Counts the ingress controller. Add one for each load balancer or CDN that also adds to X-Forwarded-For.
      - TRUST_PROXY=1
      # A session expires after 5 minutes without a heartbeat or an open connection. The keyspace stores this value, so
      # an existing installation must also run `gamemesh settings --apply`.
      # See "Change the session TTL" in docs/operate/kubernetes.md.
      - SESSION_TTL_SECONDS=300
      # Sessions are permanently deleted 30 days after they end. Set it to 0 to keep them forever.
      - SESSION_RETENTION_DAYS=30
  # Read by regional servers. Each overlay adds its name, location and public URL.
  - name: gamemesh-region
    literals:
      # A private DNS name for the load balancer of the Service gamemesh-main-internal.
      - MAIN_SERVER_URL=http://main.gamemesh.internal:8080
      # The Service's names inside the cluster.
      - ALLOWED_HOSTS=gamemesh-region.gamemesh,gamemesh-region.gamemesh.svc,gamemesh-region.gamemesh.svc.cluster.local
