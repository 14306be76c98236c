# The main server. One overlay includes it next to the base, which defines the `gamemesh` ConfigMap.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - main.yaml
configMapGenerator:
  - name: gamemesh-main
    literals:
      - IS_MAIN=true
      - PLACEMENT_POLICY=latency
      # The host of the Ingress, and the host in MAIN_SERVER_URL.
      - ALLOWED_HOSTS=game.example,main.gamemesh.internal
