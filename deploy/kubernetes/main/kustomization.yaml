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
      # The host of the Ingress, the host in MAIN_SERVER_URL, and the Service's names inside the cluster.
      - ALLOWED_HOSTS=game.example,main.gamemesh.internal,gamemesh-main.gamemesh,gamemesh-main.gamemesh.svc,gamemesh-main.gamemesh.svc.cluster.local
