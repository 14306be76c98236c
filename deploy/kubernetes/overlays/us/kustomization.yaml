# The us site. Apply it to that site's own cluster. See docs/operate/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: gamemesh
resources:
  - ../../base
images:
  - { name: gamemesh, newName: registry.example/gamemesh, newTag: 0.1.0 }
configMapGenerator:
  - name: gamemesh
    behavior: merge
    literals:
      - CASSANDRA_HOSTS=cassandra.us.gamemesh.internal:9042
      - CASSANDRA_LOCAL_DC=us
  - name: gamemesh-region
    behavior: merge
    literals:
      - REGION=us
      - REGION_LOCATION=39.0,-77.5
      - PLAYER_URL=https://us.game.example
patches:
  # The host in PLAYER_URL.
  - target: { kind: Ingress, name: gamemesh-region }
    patch: |
      - { op: replace, path: /spec/rules/0/host, value: us.game.example }
      - { op: replace, path: /spec/tls/0/hosts/0, value: us.game.example }
  # If this overlay is applied to the wrong cluster, its pods stay pending.
  - target: { kind: Deployment }
    patch: |
      - op: add
        path: /spec/template/spec/nodeSelector
        value: { topology.kubernetes.io/region: us-east-1 }
