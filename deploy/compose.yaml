# qdfs in place of a `minio` service: docker compose -f deploy/compose.yaml up
# S3 is at http://minio:9000 for other services, and at http://127.0.0.1:9000 on the host. The page is at port 9001.
name: qdfs

services:
  minio:
    image: qdfs:0.12.0
    # The image is in no registry, so it must not be looked for there.
    pull_policy: never
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: server /data --console-address :9001
    environment:
      MINIO_ROOT_USER: ${MINIO_ROOT_USER:?set it to the access key that clients will use}
      MINIO_ROOT_PASSWORD: ${MINIO_ROOT_PASSWORD:?set it to their secret key}
      QDFS_BUCKETS: ${QDFS_BUCKETS:-uploads}
    ports:
      - 127.0.0.1:9000:9000
      - 127.0.0.1:9001:9001
    volumes:
      - data:/data
    healthcheck:
      test: [CMD, curl, -f, http://localhost:9000/minio/health/live]
      interval: 5s
      timeout: 5s
      start_period: 1m
    stop_grace_period: 30s
    restart: unless-stopped

volumes:
  data:
