# The whole backend on one machine: Cassandra, the main server and two regions.
#   docker-compose up -d
#   curl localhost:8080/health
#
# Put your settings in an optional .env file. To serve players on the internet over HTTPS, add these lines to it:
#   COMPOSE_PROFILES=public
#   DOMAIN=game.example
#   PLAYER_KEY=...
# If your game has no login service, also add GUESTS=true.
#
# To expire abandoned sessions and delete old ones, add these lines. If the stack has run before, also run
# `docker-compose run --rm main settings --apply`, because the keyspace stores the TTL.
#   SESSION_TTL_SECONDS=300
#   SESSION_RETENTION_DAYS=30
#
# docs/operate/compose.md has the details. This file must work with Compose 1.29, which has no top-level `name`, no optional
# `env_file` and no conditional interpolation.

x-service: &service
  restart: unless-stopped
  logging:
    driver: json-file
    options:
      max-size: 10m
      max-file: "5"

x-server: &server
  <<: *service
  # main builds this image, and the regions reuse it.
  image: gamemesh:local
  # Keep this 10 s longer than SHUTDOWN_TIMEOUT_SECONDS, so that a server exits before Docker kills it.
  stop_grace_period: 20s
  # Enough for the default MAX_WEBSOCKETS; see docs/understand/benchmarks.md. Node limits its heap to about half of this.
  mem_limit: 2g
  networks: [default, store]
  # MATCH_QUEUES is a path on the host, such as ./queues.json. For rules, it is the folder that contains queues.json
  # and the modules. Without it, the servers use the image's example queues, unless they are public.
  volumes:
    - ${MATCH_QUEUES:-/dev/null}:/etc/gamemesh/queues.json:ro
  # A DOMAIN makes the servers public: they require PLAYER_KEY and advertise their URL behind Caddy. Players cannot
  # connect to a wildcard address, so if BIND is a wildcard, they connect through the main server.
  entrypoint:
    - sh
    - -c
    - |
      case "$$PLAYER_URL" in http://0.0.0.0:* | "http://[::]:"*) unset PLAYER_URL ;; esac
      if [ -n "$$DOMAIN" ]; then export AUTH=required PLAYER_URL="$$DOMAIN_URL"; fi
      if [ -n "$$DOMAIN" ] && [ -z "$$TRUST_PROXY" ]; then export TRUST_PROXY=1; fi
      export MATCH_QUEUES=/etc/gamemesh/queues.json
      if [ -c "$$MATCH_QUEUES" ]; then
        if [ -n "$$DOMAIN" ]; then unset MATCH_QUEUES; else MATCH_QUEUES=/app/examples/queues.json; fi
      fi
      exec gamemesh "$$@"
    - entrypoint
  command: [serve]

# Compose reads each variable that has no value here from the shell or .env. It never reads per-server or Cassandra
# connection settings from there, so that a .env written for `npm start` cannot break the containers.
x-server-environment: &server-environment
  HOST: 0.0.0.0
  STORAGE: cassandra
  CASSANDRA_HOSTS: cassandra:9042
  # A server that cannot start prints a fix that begins with this command.
  GAMEMESH_COMMAND: docker-compose run --rm main
  DOMAIN:
  CASSANDRA_KEYSPACE: ${CASSANDRA_KEYSPACE:-game_backend}
  PLACEMENT_POLICY: ${PLACEMENT_POLICY:-latency}
  REGISTER_INTERVAL_SECONDS: ${REGISTER_INTERVAL_SECONDS:-5}
  ACTIVE_SESSION_POLICY:
  ALLOWED_HOSTS:
  AUTH:
  CASSANDRA_CONSISTENCY:
  CASSANDRA_REGION_TABLE:
  CASSANDRA_SERIAL_CONSISTENCY:
  CASSANDRA_SERIAL_SINGLE_DC:
  CASSANDRA_TIMEOUT_SECONDS:
  FAILOVER_AFTER_SECONDS:
  GUESTS:
  LOG_LEVEL:
  MAIN_ACCEPTS_SESSIONS:
  MATCH_WEBHOOK_SECRET:
  RELOCATIONS_PER_SECOND:
  MAX_WEBSOCKETS:
  OTEL_EXPORTER_OTLP_ENDPOINT:
  OTEL_EXPORTER_OTLP_HEADERS:
  OTEL_EXPORTER_OTLP_PROTOCOL:
  OTEL_EXPORTER_OTLP_TRACES_ENDPOINT:
  OTEL_RESOURCE_ATTRIBUTES:
  OTEL_SERVICE_NAME:
  OTEL_TRACES_SAMPLER:
  OTEL_TRACES_SAMPLER_ARG:
  PLAYER_AUDIENCE:
  PLAYER_ISSUER:
  PLAYER_KEY:
  REQUEST_TIMEOUT_SECONDS:
  SCORE_WRITERS:
  SESSION_RETENTION_DAYS:
  SESSION_TTL_SECONDS:
  SHUTDOWN_TIMEOUT_SECONDS:
  TRUST_PROXY:

# Ports are published on 127.0.0.1 unless BIND is set, because Docker bypasses the machine's firewall.
services:
  cassandra:
    <<: *service
    image: cassandra:5.0
    container_name: game-cassandra
    stop_grace_period: 1m
    # Keep this at three times MAX_HEAP_SIZE. Direct buffers can grow as large as the heap, and memtables and the JVM need more.
    mem_limit: 3g
    # This node has no password, so only the servers share its network, and BIND does not apply to it.
    networks: [store]
    ports:
      - "127.0.0.1:9042:9042" # CQL
      - "127.0.0.1:7000-7001:7000-7001" # inter-node traffic
    environment:
      CASSANDRA_CLUSTER_NAME: gamemesh
      MAX_HEAP_SIZE: 1G
      HEAP_NEWSIZE: 256M
      # The image has variables for only a few settings, so the rest are passed as JVM properties. Paxos v2 needs half
      # the round trips of v1.
      # Group commit syncs the commit log before a write is acknowledged. The default syncs every 10 s, so a power failure would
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
      # Cassandra opens the CQL port when it is ready for queries. cqlsh would start Python for every check.
      test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/9042"]
      interval: 10s
      timeout: 5s
      retries: 12
      start_period: 2m

  main:
    <<: *server
    build: .
    # Compose 2 rebuilds the image on every `up`. Compose 1.29 needs `up --build`.
    pull_policy: build
    ports:
      - "${BIND:-127.0.0.1}:8080:8080"
    environment:
      <<: *server-environment
      PORT: "8080"
      REGION: main
      IS_MAIN: "true"
      PLAYER_URL: http://${BIND:-localhost}:8080
      DOMAIN_URL: https://${DOMAIN:-}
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
      PLAYER_URL: http://${BIND:-localhost}:8081
      DOMAIN_URL: https://${DOMAIN:-}/eu
      REGION_LOCATION: "50.1,8.7" # Frankfurt
      REGION_CAPACITY:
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
      PLAYER_URL: http://${BIND:-localhost}:8082
      DOMAIN_URL: https://${DOMAIN:-}/us
      REGION_LOCATION: "39,-77.5" # Virginia
      REGION_CAPACITY:
    depends_on: *after-main

  # Terminates TLS with automatic certificates, and exposes only the routes for players.
  caddy:
    <<: *service
    profiles: [public]
    image: caddy:2
    # Each connected player takes about 120 KB.
    mem_limit: 2g
    ports:
      - "80:80"
      - "443:443"
      - "443:443/udp"
    environment:
      DOMAIN:
    # The servers require PLAYER_KEY only if DOMAIN is set, so Caddy must not start without it.
    command:
      - sh
      - -c
      - ': "$${DOMAIN:?set DOMAIN and PLAYER_KEY in .env to use the public profile}" && exec caddy run --config /etc/caddy/Caddyfile'
    volumes:
      - ./deploy/Caddyfile:/etc/caddy/Caddyfile:ro
      - caddy-data:/data
    depends_on:
      main:
        condition: service_healthy

networks:
  store: {}

volumes:
  caddy-data:
  cassandra-data:
