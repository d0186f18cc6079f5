# From the top of the repository: docker build -f deploy/Dockerfile -t qdfs .
# `npm run release` builds its image from this file, too, with its own executable in place of the first stage.
ARG BUILD_IMAGE=node:26-bookworm
ARG BASE_IMAGE=debian:bookworm-slim

FROM ${BUILD_IMAGE} AS build
ARG QDFS_QUICK_BUILD=0
WORKDIR /src
COPY . .
RUN npm run prepare

FROM ${BASE_IMAGE}
# curl is for the health checks that compose files have for MinIO. sudo runs one script, claim-volume, and nothing else is setuid.
# Without secure_path, that script would run programs from the caller's PATH as root.
# sh is bash, which replaces itself by the last command of `sh -c 'mkdir … && minio server …'`, so that the server gets SIGTERM.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates curl libstdc++6 sudo tini \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/* \
 && find / -xdev -type f -perm /6000 ! -name sudo -exec chmod ug-s {} + \
 && ln -sf bash /bin/sh \
 && useradd --uid 1000 --user-group --create-home qdfs \
 && install -d -o qdfs -g qdfs -m 1777 /data \
 && chmod 755 /root \
 && ln -s /usr/local/bin/minio /usr/bin/minio \
 && ln -s /usr/local/bin/minio /usr/bin/docker-entrypoint.sh \
 && install -d /opt/bin \
 && ln -s /usr/local/bin/minio /opt/bin/minio \
 && ln -s /usr/local/bin/mc /usr/bin/mc \
 && printf '%s\n' 'Defaults env_reset, secure_path="/usr/bin", !fqdn, !pam_session, !syslog' \
      'qdfs ALL=(root) NOPASSWD: /usr/local/bin/claim-volume' > /etc/sudoers
COPY deploy/image/ /usr/local/bin/
COPY LICENSE /usr/share/doc/qdfs/
COPY --from=build /src/dist/THIRD-PARTY-LICENSES.txt /usr/share/doc/qdfs/
COPY --from=build /src/dist/qdfs /usr/local/bin/

LABEL org.opencontainers.image.title="qdfs" org.opencontainers.image.licenses="MIT"
# A server writes its health URL into this file, so one check fits every role and port. /dev/shm is writable under --read-only.
ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin QDFS_HEALTH_FILE=/dev/shm/qdfs-health
USER 1000:1000
VOLUME /data
EXPOSE 9000 9001
HEALTHCHECK --interval=10s --timeout=10s --start-period=1m CMD ["qdfs", "health"]
ENTRYPOINT ["/usr/bin/docker-entrypoint.sh"]
# MINIO_VOLUMES, MINIO_DATA_DIR and a volume at Bitnami's path take precedence over this directory.
CMD ["server", "--default-data=/data"]
