# Three sites in a ring, and an edge node connected to one of them. See docs/how-to/docker.md.
#
#   docker/secrets.sh
#   docker compose --file docker/compose.yaml up --build --detach
#
# Each site dials the next, so the ring survives the loss of any one site or link. Nothing is reachable from outside the
# network `sites`. Connections inside it do not use TLS.

x-site: &site
  image: ${GUNDB_SERVER_IMAGE:-gundb-server}
  build: &build
    context: ..
    dockerfile: docker/Dockerfile
    target: server
    args:
      RUST_IMAGE: ${RUST_IMAGE:-rust:1.100-bookworm}
      DEBIAN_IMAGE: ${DEBIAN_IMAGE:-debian:bookworm-slim}
      PREBUILT: ${PREBUILT:-}
  restart: unless-stopped
  # A clean shutdown avoids crash recovery.
  stop_grace_period: 1m
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  networks: [sites]

services:
  paris:
    <<: *site
    environment:
      GUNDB_SITE: paris
      GUNDB_PEERS: postgres://gundb_paris@tokyo/shop
      GUNDB_GRANTS: gundb_osaka=any gundb_boat=own
    secrets: [gundb_paris, gundb_osaka, gundb_boat]
    volumes: ["paris:/var/lib/postgresql"]

  tokyo:
    <<: *site
    environment:
      GUNDB_SITE: tokyo
      GUNDB_PEERS: postgres://gundb_tokyo@osaka/shop
      GUNDB_GRANTS: gundb_paris=any
    secrets: [gundb_tokyo, gundb_paris]
    volumes: ["tokyo:/var/lib/postgresql"]

  osaka:
    <<: *site
    environment:
      GUNDB_SITE: osaka
      GUNDB_PEERS: postgres://gundb_osaka@paris/shop
      GUNDB_GRANTS: gundb_tokyo=any
    secrets: [gundb_osaka, gundb_tokyo]
    volumes: ["osaka:/var/lib/postgresql"]

  boat:
    <<: *site
    image: ${GUNDB_EDGE_IMAGE:-gundb-edge}
    build:
      <<: *build
      target: edge
    environment:
      GUNDB_SITE: boat
      GUNDB_PEERS: postgres://gundb_boat@paris/shop
    secrets: [gundb_boat]
    volumes: ["boat:/var/lib/gundb"]

networks:
  sites:

volumes:
  paris:
  tokyo:
  osaka:
  boat:

# Role passwords, shared by both ends of a connection. docker/secrets.sh creates the files.
secrets:
  gundb_paris:
    file: ${GUNDB_SECRETS:-./secrets}/gundb_paris
  gundb_tokyo:
    file: ${GUNDB_SECRETS:-./secrets}/gundb_tokyo
  gundb_osaka:
    file: ${GUNDB_SECRETS:-./secrets}/gundb_osaka
  gundb_boat:
    file: ${GUNDB_SECRETS:-./secrets}/gundb_boat
