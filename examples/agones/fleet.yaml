# The allocator uses the Fleet that has the same name as the match's queue.
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: arena
spec:
  replicas: 5
  template:
    spec:
      ports:
        - name: default
          containerPort: 7654
          protocol: TCP
      template:
        spec:
          containers:
            - name: game-server
              # Replace this with your game server's image.
              image: registry.example.com/arena:1.0.0
              env:
                # List servers in several regions. A game server that can reach none of them counts as failed.
                - name: GAMEMESH_URLS
                  value: https://eu.gamemesh.example.com,https://us.gamemesh.example.com
              resources:
                requests: { cpu: 100m, memory: 128Mi }
                limits: { memory: 128Mi }
---
apiVersion: autoscaling.agones.dev/v1
kind: FleetAutoscaler
metadata:
  name: arena
spec:
  fleetName: arena
  policy:
    type: Buffer
    buffer:
      bufferSize: 5
      # Leave room for the matches of a region that fails.
      maxReplicas: 100
