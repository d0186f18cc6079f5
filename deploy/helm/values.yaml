# The manual is docs/operations/kubernetes.md.

image:
  # In a clone, set this to where you have pushed the image. The packaged chart of a release names that release's image.
  repository: qdfs
  # Empty: the version of the chart, whose scripts need an image of that version.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Made if they are missing. "site:public" lets anybody read the objects, until you change it to "site". None is ever deleted.
# If you close a public bucket by hand, it stays closed until you edit its entry.
buckets: []

# Buckets with their settings, users, groups, policies and service accounts. See docs/guides/provisioning.md.
provision:
  # The tables of the file, as in { users: { gallery: { secret-key-file: /provision/gallery, write: [photos] } } }.
  tables: {}
  # The users, keys, grants and public access that you remove from the tables end, and no data is deleted. With true, the lifecycle,
  # CORS and notification rules that you remove end, too. With false, everything stays.
  prune: null
  # A Secret of yours with the secret keys that the tables name. It is mounted at /provision.
  existingSecret: ""

# The root key, for all buckets, their policies and the users. If none is given, the one in force stays, or one is generated.
s3:
  # Helm keeps these two in the history of the release. Give them in a file of values: other users can see the arguments of --set.
  accessKey: ""
  secretKey: ""
  # Or a Secret of yours. Its entry "buckets", if it has one, lists more buckets, separated by commas.
  existingSecret: ""
  accessKeyEntry: AWS_ACCESS_KEY_ID
  secretKeyEntry: AWS_SECRET_ACCESS_KEY

# OpenID Connect providers whose tokens the gateways exchange for temporary credentials. See docs/guides/single-sign-on.md.
oidc:
  # Each entry is a section of the file for `qdfs s3 --oidc`, as in { ci: { config-url: …, client-id: qdfs, grants: […] } }.
  providers: {}
  # A Secret of yours with the files that the providers name. It is mounted at /oidc.
  existingSecret: ""

# The LDAP directory or Active Directory with which people sign in. See docs/guides/ldap.md.
ldap:
  # The settings of the file for `qdfs s3 --ldap`, as in { address: "ldap.example.com:636", bind-password-file: /ldap/password, … }.
  settings: {}
  # Or MinIO's variables, as in { MINIO_IDENTITY_LDAP_SERVER_ADDR: "ldap.example.com:636", … }, except for the password.
  variables: {}
  # A Secret of yours. It is mounted at /ldap, for the files that the settings name. With `variables`, its entry "password" is
  # MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD.
  existingSecret: ""

# The webhooks and queues that buckets may notify. See docs/reference/notifications.md.
notifications:
  # Each entry has a `url` as for --webhook or --queue, as in { index: { url: "kafka://store@kafka:9092/events" } }. Its
  # `secretKey` names the entry of `existingSecret` that has the password or token.
  targets: {}
  # A Secret of yours. It is mounted at /notifications, also for the certificates that the URLs name.
  existingSecret: ""

# Each file has `copies` copies. A write waits for `write` of them, and a read for `read`, where 0 stands for a majority.
# While all three are 0, a new release chooses its quorum once, and an existing one keeps the quorum that it has.
quorum:
  copies: 0
  write: 0
  read: 0

# Whether a new release with four DataNodes or more takes an erasure code, and the quorum that matches it, so that two to four
# disks may fail. Later, use `qdfs storage set`.
chooseErasureCode: true

# Whether new files are compressed. Only a change of this value is applied, so it does not undo `qdfs storage compress`.
compress: false

# Gives --yes to the SuperNodes and the backup, so that a shorter QDFS_TOMBSTONE_GRACE or backup.keep applies even if that deletes
# data at once. Turn it off again when the change has been applied.
allowPurge: false

supernode:
  # 1, 3 or 5. 0: as many as are installed, and at first 3, or 5 for a release that gets five copies or more.
  # A new one needs the recovery key.
  replicas: 0
  # Kubernetes allows no change of these two after the installation. An empty class is the default one.
  storage: 10Gi
  storageClass: ""
  resources:
    requests: { cpu: 100m, memory: 256Mi }
  # Any flag of the server as a variable, as in { name: QDFS_KEEP_VERSIONS, value: "3" }.
  env: []
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

datanode:
  replicas: 3
  # DataNodes, as in [dn-4], that a lower `replicas` may stop although they hold data. Files can then become unavailable.
  abandon: []
  # DataNodes are spread evenly over the hosts that there are. While there are fewer hosts than this, no host gets a second one.
  minHosts: 1
  # A DataNode, or one of several SuperNodes, counts as ready when it has served this long. Until then, upgrades and drains stop
  # no other, because DNS caches may still have its former IP address. They usually keep one for 30 s.
  readyAfterSeconds: 40
  storage: 100Gi
  storageClass: ""
  resources:
    requests: { cpu: 250m, memory: 512Mi }
  env: []
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

gateway:
  replicas: 2
  service:
    type: ClusterIP
    port: 9000
    annotations: {}
  # A Secret of type kubernetes.io/tls. With it, the gateways speak HTTPS.
  tlsSecret: ""
  # Write a JSON line for each request to the log of the pod.
  accessLog: false
  # Send an audit entry for each request to a collector.
  auditWebhook:
    url: ""
    # A Secret of yours. Its entry "token" is sent in the header Authorization.
    existingSecret: ""
  # The most disk space for the unfinished chunks of slow uploads. Kubernetes replaces a pod that uses more.
  uploadsSizeLimit: 20Gi
  resources:
    requests: { cpu: 100m, memory: 256Mi }
  env: []
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

# A CronJob that runs `qdfs backup --to`. The manual shows how to make the first backup, and how to restore one.
backup:
  # The URL of a bucket outside this cluster, or a directory in /backup. Empty: there are no backups.
  to: ""
  # A Secret of yours. Its entry "key" is the backup's key. A bucket also needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  existingSecret: ""
  # For a directory: a PersistentVolumeClaim of yours, which is mounted at /backup.
  existingClaim: ""
  schedule: "0 3 * * *"
  # As in Europe/Berlin. Empty: the time zone of the control plane.
  timeZone: ""
  # How long generations are kept, as in 90d. Empty: the default of `qdfs backup`.
  keep: ""
  resources:
    requests: { cpu: 100m, memory: 256Mi }
  env: []
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""

# The container beside the first SuperNode that fills the Secrets, and makes the buckets and users.
setup:
  resources:
    requests: { cpu: 10m, memory: 128Mi }

disruptionBudgets: true

podSecurityContext:
  # Where the platform assigns ids, as OpenShift does, set these three to null.
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise every start would first change the group of every chunk.
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: { type: RuntimeDefault }

# "::" if pods have IPv6 addresses.
listen: 0.0.0.0
# This and the next are part of the servers' addresses. Do not change them after the installation.
clusterDomain: cluster.local
# What the names of all objects begin with. Empty: the name of the release, and "-qdfs" unless it contains that.
fullnameOverride: ""
