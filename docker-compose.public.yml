# Serves players on the internet, over HTTPS and with authentication. To use this file, add these lines to .env:
#
#   COMPOSE_FILE=docker-compose.yml:docker-compose.public.yml
#   DOMAIN=game.example
#   PLAYER_KEY=...
#
# docs/operate/compose.md has the details.

x-server: &server
  # Caddy is only on `public`, so it can reach only the servers in this file, which require authentication.
  networks: [default, public]
  # Public servers do not provide the example queues.
  volumes:
    - type: bind
      source: ${MATCH_QUEUES:-./deploy/compose/no-queues.json}
      target: /etc/gamemesh/queues
      read_only: true

x-server-environment: &server-environment
  AUTH: required
  PLAYER_KEY: ${PLAYER_KEY:?public servers need PLAYER_KEY in .env}
  TRUST_PROXY: ${TRUST_PROXY:-1}

services:
  main:
    <<: *server
    # Omits the banner, because its addresses are not public.
    command: [serve]
    environment:
      <<: *server-environment
      PLAYER_URL: https://${DOMAIN}

  eu:
    <<: *server
    environment:
      <<: *server-environment
      PLAYER_URL: https://${DOMAIN}/eu

  us:
    <<: *server
    environment:
      <<: *server-environment
      PLAYER_URL: https://${DOMAIN}/us

  # Obtains the TLS certificate, and exposes only the routes for players.
  caddy:
    image: caddy:2
    command: [caddy, run, --config, /etc/caddy/Caddyfile]
    networks: [public]
    ports: ["80:80", "443:443", "443:443/udp"]
    environment:
      DOMAIN: ${DOMAIN:?public servers need DOMAIN in .env}
    volumes:
      - ./deploy/Caddyfile:/etc/caddy/Caddyfile:ro
      - caddy-data:/data
    # Each connected player takes about 120 KB.
    mem_limit: 2g
    restart: unless-stopped
    logging:
      driver: json-file
      options: { max-size: 10m, max-file: "5" }
    depends_on:
      main: { condition: service_healthy }

networks:
  public:

volumes:
  caddy-data:
