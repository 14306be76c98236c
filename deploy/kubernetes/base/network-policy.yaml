# Blocks all traffic to and from the servers, except for what is listed here.
# See "Restrict the network" in docs/operate/kubernetes.md.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: gamemesh
spec:
  podSelector: &servers
    matchExpressions:
      - { key: app, operator: In, values: [gamemesh-main, gamemesh-region] }
  policyTypes: [Ingress, Egress]
  ingress:
    # The servers at this site and at the other sites.
    - from: &peers
        - podSelector: *servers
        # Narrow these to the node and pod ranges of your sites, and the address of gamemesh-main-internal.
        - ipBlock: { cidr: 10.0.0.0/8 }
        - ipBlock: { cidr: 172.16.0.0/12 }
        - ipBlock: { cidr: 192.168.0.0/16 }
      ports: &http-and-mesh
        - { protocol: TCP, port: 8080 }
        - { protocol: TCP, port: 7946 }
    # The ingress controller and Prometheus. You add this label to their namespaces.
    - from:
        - namespaceSelector:
            matchLabels: { gamemesh-access: http }
      ports:
        - { protocol: TCP, port: 8080 }
  egress:
    - to: *peers
      ports: *http-and-mesh
    # Cassandra, in this cluster or on the private network.
    - to:
        - namespaceSelector: {}
        - ipBlock: { cidr: 10.0.0.0/8 }
        - ipBlock: { cidr: 172.16.0.0/12 }
        - ipBlock: { cidr: 192.168.0.0/16 }
      ports:
        - { protocol: TCP, port: 9042 }
    # Webhook receivers, allocators and the login service on the internet. Narrow this if their addresses are fixed.
    - to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, 169.254.0.0/16]
      ports:
        - { protocol: TCP, port: 443 }
    # The cluster's DNS.
    - to:
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: kube-system }
      ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
