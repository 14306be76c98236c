# The whole backend on one machine: Cassandra, the main server, and the regions eu and us.
#
#   docker-compose up
#
# Set variables in your shell or in an optional .env file. docs/operate/compose.md has the details.
# This file must work with both Compose 2 and Compose 1.29.

x-service: &service
  restart: unless-stopped
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: "5" }

x-server: &server
  <<: *service
  image: gamemesh:local
  # Passes on the settings that apply to the whole cluster, such as PLAYER_KEY.
  env_file: deploy/compose/settings.env
  volumes:
    - { type: bind, source: "${MATCH_QUEUES:-./examples}", target: /etc/gamemesh/queues, read_only: true }
  # Enough for the default MAX_WEBSOCKETS.
  mem_limit: 2g
  # 10 s longer than SHUTDOWN_TIMEOUT_SECONDS, so that a server exits before Docker kills it.
  stop_grace_period: 20s

x-region: &region
  <<: *server
  # main builds the image.
  pull_policy: never
  depends_on:
    main: { condition: service_healthy }

x-server-environment: &server-environment
  HOST: 0.0.0.0
  CASSANDRA_HOSTS: cassandra:9042
  CASSANDRA_KEYSPACE: ${CASSANDRA_KEYSPACE:-game_backend}
  CASSANDRA_CONSISTENCY: ${CASSANDRA_CONSISTENCY:-QUORUM}
  CASSANDRA_TIMEOUT_SECONDS: ${CASSANDRA_TIMEOUT_SECONDS:-5}
  # After a reboot, Docker starts the servers without waiting for Cassandra.
  STORAGE_WAIT_SECONDS: ${STORAGE_WAIT_SECONDS:-3600}
  REGISTER_INTERVAL_SECONDS: ${REGISTER_INTERVAL_SECONDS:-5}
  PLACEMENT_POLICY: ${PLACEMENT_POLICY:-latency}
  MATCH_QUEUES: /etc/gamemesh/queues
  # A server that cannot start prints a fix that begins with this command.
  GAMEMESH_COMMAND: docker-compose run --rm main

x-region-environment: &region-environment
  <<: *server-environment
  IS_MAIN: "false"
  MAIN_SERVER_URL: http://main:8080

# Ports are published on 127.0.0.1 unless you set BIND, because Docker bypasses the machine's firewall.
services:
  cassandra:
    <<: *service
    image: cassandra:5.0
    container_name: game-cassandra
    # This node has no password, so BIND does not apply to it.
    ports:
      - "127.0.0.1:9042:9042" # CQL
      - "127.0.0.1:7000-7001:7000-7001" # inter-node traffic
    environment:
      CASSANDRA_CLUSTER_NAME: gamemesh
      MAX_HEAP_SIZE: 1G
      # Paxos v2 saves round trips. Group commit syncs each write before it is acknowledged, instead of every 10 s.
      # Keep the default paxos_state_purging. A single node skips repairs, so `repaired` would never purge anything.
      JVM_EXTRA_OPTS: >-
        -Dcassandra.config.allow_system_properties=true
        -Dcassandra.settings.paxos_variant=v2
        -Dcassandra.settings.commitlog_sync=group
        -Dcassandra.settings.commitlog_sync_group_window=2ms
        -Dcassandra.settings.commitlog_sync_period=0ms
      # Prints only warnings and errors. Unlike JVM_EXTRA_OPTS, this variable overrides the image's own flags.
      _JAVA_OPTIONS: -Dlogback.configurationFile=/etc/gamemesh/logback.xml -XX:CompileCommand=quiet
    volumes:
      - cassandra-data:/var/lib/cassandra
      - ./deploy/compose/cassandra-logback.xml:/etc/gamemesh/logback.xml:ro
    # Three times MAX_HEAP_SIZE, because Cassandra also needs memory outside its heap.
    mem_limit: 3g
    stop_grace_period: 1m
    healthcheck:
      # Cassandra opens the CQL port when it is ready for queries.
      test: ["CMD", "bash", "-c", "</dev/tcp/127.0.0.1/9042"]
      interval: 10s
      start_period: 4m

  main:
    <<: *server
    build: .
    # Compose 2 rebuilds the image on every `up`. Compose 1.29 needs `up --build`.
    pull_policy: build
    command: [serve, --banner]
    ports: ["${BIND:-127.0.0.1}:8080:8080"]
    environment:
      <<: *server-environment
      REGION: main
      IS_MAIN: "true"
      PORT: 8080
      PLAYER_URL: http://${BIND:-localhost}:8080
    depends_on:
      cassandra: { condition: service_healthy }

  eu:
    <<: *region
    ports: ["${BIND:-127.0.0.1}:8081:8081"]
    environment:
      <<: *region-environment
      REGION: eu
      REGION_LOCATION: "50.1,8.7" # Frankfurt
      PORT: 8081
      PUBLIC_URL: http://eu:8081
      PLAYER_URL: http://${BIND:-localhost}:8081

  us:
    <<: *region
    ports: ["${BIND:-127.0.0.1}:8082:8082"]
    environment:
      <<: *region-environment
      REGION: us
      REGION_LOCATION: "39,-77.5" # Virginia
      PORT: 8082
      PUBLIC_URL: http://us:8082
      PLAYER_URL: http://${BIND:-localhost}:8082

  # To add a region, copy the block above. See docs/operate/adding-a-region.md.

volumes:
  cassandra-data:
