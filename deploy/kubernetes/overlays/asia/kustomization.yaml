# The asia site. Apply it to that site's own cluster. See docs/operate/kubernetes.md.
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
      - CASSANDRA_HOSTS=cassandra.asia.gamemesh.internal:9042
      - CASSANDRA_LOCAL_DC=asia
  - name: gamemesh-region
    behavior: merge
    literals:
      - REGION=asia
      - REGION_LOCATION=1.35,103.8
      - PLAYER_URL=https://asia.game.example
patches:
  # The host in PLAYER_URL.
  - target: { kind: Ingress, name: gamemesh-region }
    patch: |
      - { op: replace, path: /spec/rules/0/host, value: asia.game.example }
      - { op: replace, path: /spec/tls/0/hosts/0, value: asia.game.example }
  # If this overlay is applied to the wrong cluster, its pods stay pending.
  - target: { kind: Deployment }
    patch: |
      - op: add
        path: /spec/template/spec/nodeSelector
        value: { topology.kubernetes.io/region: ap-southeast-1 }
