# What main and the regions share. Fill in your values; then: kubectl apply -f deploy/kubernetes
apiVersion: v1
kind: ConfigMap
metadata:
  name: gamemesh
data:
  STORAGE: cassandra
  # Your own cluster. Its nodes need group commit to survive a power cut: see "Cassandra settings" in docs/operations.md.
  CASSANDRA_HOSTS: cassandra:9042
  CASSANDRA_REPLICATION: NetworkTopologyStrategy:dc1=3
  # Every name with a dot by which main is called: that of the ingress, and "gamemesh-main.NAMESPACE.svc" for regions elsewhere.
  ALLOWED_HOSTS: game.example
  # No server starts without a PLAYER_KEY.
  AUTH: required
---
apiVersion: v1
kind: Secret
metadata:
  name: gamemesh
stringData:
  # The secret that your login service signs players' tokens with (32 characters or more), or the https:// address of its public
  # keys. The address also needs PLAYER_AUDIENCE above. docs/access.md explains both.
  PLAYER_KEY: ''
  CASSANDRA_USERNAME: ''
  CASSANDRA_PASSWORD: ''
