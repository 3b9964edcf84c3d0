# The images of gundb: `server`, PostgreSQL with the extension, and `edge`, the program gundb. docs/how-to/docker.md.
#
#   docker build --target server --tag gundb-server --file docker/Dockerfile .
#
# Only the two base images are pulled, and both can be overridden. Containers do not run as root. Secrets are read at
# container start and are not stored in any layer. Any Docker builder works.

# Debian 12 with Rust 1.100 or newer, to compile; with PREBUILT any Debian 12.
ARG RUST_IMAGE=rust:1.100-bookworm
# The base of both images.
ARG DEBIAN_IMAGE=debian:bookworm-slim

# --- image contents, staged in /dist/server and /dist/edge ------------------------------------------------------------

FROM ${RUST_IMAGE} AS build
# A context directory with server/ and edge/ from packaging/stage.sh. If set, nothing is compiled.
ARG PREBUILT=
# release, or dev for a faster build.
ARG PROFILE=release
RUN [ -n "$PREBUILT" ] || { \
        apt-get update && \
        apt-get install -y --no-install-recommends \
            build-essential clang libclang-dev make pkg-config postgresql-server-dev-15 && \
        rm -rf /var/lib/apt/lists/*; \
    }
WORKDIR /src
COPY . .
RUN if [ -n "$PREBUILT" ]; then \
        cp -a "$PREBUILT" /dist; \
    else \
        packaging/stage.sh server /dist/server "$PROFILE" /usr/bin/pg_config && \
        packaging/stage.sh edge /dist/edge "$PROFILE"; \
    fi

# --- PostgreSQL with the extension ------------------------------------------------------------------------------------

FROM ${DEBIAN_IMAGE} AS server
# A fixed uid keeps volumes usable across images. The entry point creates the cluster, so Debian must not.
RUN groupadd --system --gid 999 postgres && \
    useradd --system --uid 999 --gid 999 --home-dir /var/lib/postgresql --shell /bin/bash postgres && \
    mkdir -p /etc/postgresql-common/createcluster.d && \
    echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/gundb.conf && \
    apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates postgresql-15 && \
    rm -rf /var/lib/apt/lists/* && \
    install -d -o postgres -g postgres -m 700 /var/lib/postgresql
COPY --from=build /dist/server /
COPY docker/server.sh docker/healthy.sh /usr/local/bin/
ENV PATH=/usr/lib/postgresql/15/bin:/usr/local/bin:/usr/bin:/bin LANG=C.UTF-8 GUNDB_DATABASE=shop
USER postgres
VOLUME /var/lib/postgresql
EXPOSE 5432
STOPSIGNAL SIGINT
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s CMD ["healthy.sh"]
ENTRYPOINT ["server.sh"]

# --- the program ------------------------------------------------------------------------------------------------------

FROM ${DEBIAN_IMAGE} AS edge
RUN groupadd --system --gid 998 gundb && \
    useradd --system --uid 998 --gid 998 --home-dir /var/lib/gundb gundb && \
    apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates && \
    rm -rf /var/lib/apt/lists/* && \
    install -d -o gundb -g gundb -m 700 /var/lib/gundb
COPY --from=build /dist/edge /
COPY docker/edge.sh /usr/local/bin/
ENV GUNDB_STORE=/var/lib/gundb/store
USER gundb
VOLUME /var/lib/gundb
EXPOSE 4862
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s CMD ["gundb", "status"]
ENTRYPOINT ["edge.sh"]
