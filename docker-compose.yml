# The whole backend on one machine: Cassandra, the main server and two regions.
#   docker compose up --detach --wait
#   curl localhost:8080/health
#
# For players on the internet, with HTTPS; docs/operations.md says more:
#   DOMAIN=game.example PLAYER_KEY=... docker compose --profile public up --detach --wait
#
# Published ports are open on this machine only, because Docker's rules go around its firewall. BIND=0.0.0.0 opens those of the
# servers to your network.
name: gamemesh

# One image, built once (by main); the regions run the same one.
x-server: &server
  image: gamemesh:local
  restart: unless-stopped
  # Longer than SHUTDOWN_TIMEOUT_SECONDS, so that a server always ends by itself.
  stop_grace_period: 20s

x-server-environment: &server-environment
  HOST: 0.0.0.0
  STORAGE: cassandra
  CASSANDRA_HOSTS: cassandra:9042
  CASSANDRA_KEYSPACE: game_backend
  REGISTER_INTERVAL_SECONDS: "5"
  # The secret that your login service signs players' tokens with. Without it everything is open, so a DOMAIN needs it.
  PLAYER_KEY: ${PLAYER_KEY:-}
  PLAYER_AUDIENCE: ${PLAYER_AUDIENCE:-}
  AUTH: ${DOMAIN:+required}
  # docs/configuration.md describes these and all others.
  ACTIVE_SESSION_POLICY: ${ACTIVE_SESSION_POLICY:-}
  SESSION_TTL_SECONDS: ${SESSION_TTL_SECONDS:-}
  PLACEMENT_POLICY: ${PLACEMENT_POLICY:-}
  # Where traces are sent; docs/operations.md explains them.
  OTEL_EXPORTER_OTLP_ENDPOINT: ${OTEL_EXPORTER_OTLP_ENDPOINT:-}
  OTEL_EXPORTER_OTLP_HEADERS: ${OTEL_EXPORTER_OTLP_HEADERS:-}

services:
  cassandra:
    image: cassandra:5.0
    container_name: game-cassandra
    restart: unless-stopped
    stop_grace_period: 1m
    # This Cassandra has no password: never open it to others.
    ports:
      - "127.0.0.1:9042:9042" # CQL
      - "127.0.0.1:7000-7001:7000-7001" # between nodes
    environment:
      CASSANDRA_CLUSTER_NAME: gamemesh
      MAX_HEAP_SIZE: 1G
      HEAP_NEWSIZE: 256M
      # The image passes only a few settings through its own variables. With this switch Cassandra takes any setting
      # of cassandra.yaml from a JVM property; Paxos v2 needs half the round trips of v1.
      # Group commit syncs the commit log before a write is acknowledged. The default syncs every 10 s, so a power cut would
      # lose acknowledged sessions. Cassandra rejects group commit unless the image's sync period is cleared.
      JVM_EXTRA_OPTS: >-
        -Dcassandra.config.allow_system_properties=true
        -Dcassandra.settings.paxos_variant=v2
        -Dcassandra.settings.commitlog_sync=group
        -Dcassandra.settings.commitlog_sync_group_window=2ms
        -Dcassandra.settings.commitlog_sync_period=0ms
    volumes:
      - cassandra-data:/var/lib/cassandra
    healthcheck:
      test: ["CMD", "cqlsh", "-e", "SELECT release_version FROM system.local"]
      interval: 10s
      timeout: 10s
      retries: 12
      start_period: 2m

  main:
    <<: *server
    build: .
    # An `up` after a change of the sources must not start the image of yesterday.
    pull_policy: build
    ports:
      - "${BIND:-127.0.0.1}:8080:8080"
    environment:
      <<: *server-environment
      PORT: "8080"
      REGION: main
      IS_MAIN: "true"
      ALLOWED_HOSTS: ${DOMAIN:-}
    depends_on:
      cassandra:
        condition: service_healthy

  eu:
    <<: *server
    pull_policy: never
    ports:
      - "${BIND:-127.0.0.1}:8081:8081"
    environment:
      <<: *server-environment
      PORT: "8081"
      REGION: eu
      IS_MAIN: "false"
      MAIN_SERVER_URL: http://main:8080
      PUBLIC_URL: http://eu:8081
    depends_on: &after-main
      cassandra:
        condition: service_healthy
      main:
        condition: service_healthy

  us:
    <<: *server
    pull_policy: never
    ports:
      - "${BIND:-127.0.0.1}:8082:8082"
    environment:
      <<: *server-environment
      PORT: "8082"
      REGION: us
      IS_MAIN: "false"
      MAIN_SERVER_URL: http://main:8080
      PUBLIC_URL: http://us:8082
    depends_on: *after-main

  # Lets only /game/ through, and gets its certificates by itself.
  caddy:
    profiles: [public]
    image: caddy:2
    restart: unless-stopped
    ports:
      - "80:80"
      - "443:443"
      - "443:443/udp"
    environment:
      DOMAIN: ${DOMAIN:-}
    # Only a DOMAIN makes the servers insist on PLAYER_KEY, so Caddy must not serve without one.
    command:
      - sh
      - -c
      - ': "$${DOMAIN:?set it and PLAYER_KEY for the profile public}" && exec caddy run --config /etc/caddy/Caddyfile'
    volumes:
      - ./deploy/Caddyfile:/etc/caddy/Caddyfile:ro
      - caddy-data:/data
    depends_on:
      main:
        condition: service_healthy

volumes:
  caddy-data:
  cassandra-data:
