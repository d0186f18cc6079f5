# A cluster of three containers with two volumes each, of which any one container may fail:
#   export QDFS_CLUSTER_SECRET=$(docker run --rm qdfs:0.12.0 secret)    # keep it: a replacement needs it
#   docker compose -f deploy/compose-cluster.yaml up
# S3 is at port 9000 of each container, and at ports 9000, 9010 and 9020 of the host. The web console is one port higher.
name: qdfs-cluster

x-node: &node
  image: qdfs:0.12.0
  # The image is in no registry, so it must not be looked for there. docs/start/install.md shows how to build or load it.
  pull_policy: never
  command: server http://node{1...3}/data{1...2}
  environment:
    QDFS_CLUSTER_SECRET: ${QDFS_CLUSTER_SECRET:?set it to the output of qdfs secret}
    MINIO_ROOT_USER: ${MINIO_ROOT_USER:?set it to the access key that clients will use}
    MINIO_ROOT_PASSWORD: ${MINIO_ROOT_PASSWORD:?set it to their secret key}
    QDFS_BUCKETS: ${QDFS_BUCKETS:-uploads}
  healthcheck:
    test: [CMD, curl, -f, http://localhost:9000/minio/health/ready]
    interval: 5s
    timeout: 5s
    start_period: 2m
  stop_grace_period: 30s
  restart: unless-stopped

services:
  node1:
    <<: *node
    hostname: node1
    ports: ["127.0.0.1:9000:9000", "127.0.0.1:9001:9001"]
    volumes: ["node1-data1:/data1", "node1-data2:/data2"]
  node2:
    <<: *node
    hostname: node2
    ports: ["127.0.0.1:9010:9000", "127.0.0.1:9011:9001"]
    volumes: ["node2-data1:/data1", "node2-data2:/data2"]
  node3:
    <<: *node
    hostname: node3
    ports: ["127.0.0.1:9020:9000", "127.0.0.1:9021:9001"]
    volumes: ["node3-data1:/data1", "node3-data2:/data2"]

volumes:
  node1-data1:
  node1-data2:
  node2-data1:
  node2-data2:
  node3-data1:
  node3-data2:
