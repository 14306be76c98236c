# One production server with HTTPS. Point a domain at this machine, add DOMAIN=game.example to .env, and run:
#   docker compose up -d --build
#
# To add a region, run this same file on another machine. See node_modules/gamemesh/docs/operate/three-regions.md.

x-service: &service
  restart: unless-stopped
  # Unlike the default driver, this one rotates its files.
  logging:
    driver: local

services:
  game:
    <<: *service
    build: .
    env_file: .env
    environment:
      HOST: 0.0.0.0
      PORT: '8080'
      DATA_DIR: /data/store
      # If you move to Cassandra, the server waits this long for it to start.
      STORAGE_WAIT_SECONDS: '${STORAGE_WAIT_SECONDS:-3600}'
      PLAYER_URL: https://${DOMAIN:?add your domain to .env}
      # Caddy reports each player's address.
      TRUST_PROXY: '${TRUST_PROXY:-1}'
      # Startup errors use this prefix in the commands that they suggest. A container gets a variable from the
      # shell only if -e names it.
      GAMEMESH_COMMAND: docker compose run --rm -e ACTIVE_SESSION_POLICY -e SESSION_TTL_SECONDS game gamemesh
    # These ports are for the console and for other servers. Docker bypasses the machine's firewall, so never set BIND
    # to a public address.
    ports:
      - ${BIND:-127.0.0.1}:8080:8080
      - ${BIND:-127.0.0.1}:7946:7946
    volumes:
      - game-data:/data
    # Linux would otherwise buffer up to 4 MB for each stalled download.
    sysctls:
      net.ipv4.tcp_wmem: 4096 16384 262144
    stop_grace_period: 20s

  caddy:
    <<: *service
    image: caddy:2
    # Each player takes about 120 KB. With this limit, a flood of connections restarts Caddy instead of the game.
    mem_limit: ${CADDY_MEMORY:-512m}
    command: [caddy, run, --config, /etc/caddy/Caddyfile]
    environment:
      DOMAIN:
    ports:
      - '80:80'
      - '443:443'
      - '443:443/udp'
    volumes:
      - ./Caddyfile:/etc/caddy/Caddyfile:ro
      - caddy-data:/data

  # This site's Cassandra node. It runs only if .env has COMPOSE_PROFILES=cassandra.
  cassandra:
    <<: *service
    profiles: [cassandra]
    image: cassandra:5.0
    environment:
      CASSANDRA_SEEDS:
      CASSANDRA_BROADCAST_ADDRESS: ${BIND:-127.0.0.1}
      CASSANDRA_ENDPOINT_SNITCH: GossipingPropertyFileSnitch
      CASSANDRA_DC: ${CASSANDRA_LOCAL_DC:-}
      # The image has no variables for these settings. See node_modules/gamemesh/docs/operate/cassandra.md.
      JVM_EXTRA_OPTS: >-
        -Dcassandra.config.allow_system_properties=true
        -Dcassandra.settings.authenticator.class_name=PasswordAuthenticator
        -Dcassandra.settings.authorizer.class_name=CassandraAuthorizer
        -Dcassandra.settings.commitlog_sync=group
        -Dcassandra.settings.commitlog_sync_group_window=2ms
        -Dcassandra.settings.commitlog_sync_period=0ms
        -Dcassandra.settings.paxos_variant=v2
        -Dcassandra.settings.inter_dc_tcp_nodelay=true
    ports:
      - ${BIND:-127.0.0.1}:7000:7000
      - ${BIND:-127.0.0.1}:9042:9042
    volumes:
      - cassandra-data:/var/lib/cassandra
    stop_grace_period: 1m

volumes:
  caddy-data:
  cassandra-data:
  game-data:
