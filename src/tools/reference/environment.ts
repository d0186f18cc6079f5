/** Environment variables other than those of flags. test/reference.test.ts checks this list against the source. */
import { type Block, code, markdownTable, wrap } from "../markdown.ts";

/** Names, separated by spaces, and what they mean. */
type Variables = Readonly<Record<string, string>>;

const GROUPS: Readonly<Record<string, Variables>> = {
  "Commands and servers": {
    QDFS_SUPERNODE: "the cluster: addresses or a token, as for `--supernode`. The library reads it, too",
    QDFS_SUPERNODE_FILE: "a file that holds the value of `QDFS_SUPERNODE`",
    QDFS_BACKUP_CRON: "the cron expression of the job that runs `backup --to`, so that `doctor` knows its schedule",
    QDFS_BACKUP_KEY_FILE: "the key file of `backup` and `restore-backup`, like `--backup-key`",
    QDFS_SERVER_DIR:
      "a directory of this machine's `qdfs server`. Commands use its store, with the token in it (default: [the usual store](../start/one-machine.md#two-stores-on-one-machine))",
    QDFS_CLUSTER_SECRET: "the [secret](../start/cluster.md#the-secret-and-the-root-key) of `qdfs server` on several machines",
    "QDFS_SYSTEMD_UNIT QDFS_HELM_RELEASE":
      "set by the Debian package and the Helm chart, so that `qdfs doctor` suggests their commands",
    QDFS_DEBUG: "`1` prints the stack of an error, and makes servers log more",
    "XDG_CONFIG_HOME XDG_CACHE_HOME HOME": "where a client keeps [its files](files.md#files-of-a-client)",
    XDG_STATE_HOME: "where commands record the usual store, and a [mount](../guides/mount.md) in the background has its log",
    "USER LOGNAME": "the author of the versions that a command writes to an open cluster",
    MIMALLOC_PURGE_DELAY: "after how many milliseconds a server gives freed memory back to the system (default: 2000)",
    UV_THREADPOOL_SIZE:
      "how many file operations of a DataNode can wait for the disk at the same time (default: 64, or 1/32 of a limit on processes)",
    TMPDIR: "where a gateway keeps the [unfinished chunks of slow uploads](server.md#when-a-gateway-runs-out-of-memory)",
    TERM: "`dumb` turns off progress bars and full screens",
  },
  S3: {
    "QDFS_S3_ACCESS_KEY QDFS_S3_SECRET_KEY": "the root key. `qdfs key create --access-key` reads the secret, too",
    QDFS_PROVISION_TEXT: "the text of a [provisioning file](../guides/provisioning.md), where none can be mounted",
    "QDFS_METRICS_TOKEN QDFS_METRICS_TOKEN_FILE":
      "the bearer token with which Prometheus reads the metrics of the cluster from a gateway, or a file with it",
    "QDFS_WEBHOOK_TOKEN_NAME QDFS_WEBHOOK_TOKEN_NAME_FILE":
      "the token that a gateway sends to the webhook `NAME`, or a file with it",
    "QDFS_QUEUE_SECRET_NAME QDFS_QUEUE_SECRET_NAME_FILE":
      "the password or token for the [queue](notifications.md#queues) `NAME`, or a file with it",
    "QDFS_AUDIT_WEBHOOK_TOKEN QDFS_AUDIT_WEBHOOK_TOKEN_FILE":
      "the token that a gateway sends to the [audit webhook](audit-webhook.md#settings), or a file with it",
    QDFS_WEBHOOK_TIMEOUT:
      "how long a gateway waits for the answer of a [webhook or a queue](notifications.md#delivery) (default: 1m)",
  },
  "MinIO's variables, for `qdfs server`": {
    "MINIO_ROOT_USER MINIO_ROOT_PASSWORD MINIO_ACCESS_KEY MINIO_SECRET_KEY": "the root key. `qdfs up` reads them, too",
    "MINIO_ROOT_USER_FILE MINIO_ROOT_PASSWORD_FILE MINIO_ACCESS_KEY_FILE MINIO_SECRET_KEY_FILE": "files that hold the root key",
    "MINIO_KMS_SECRET_KEY MINIO_KMS_SECRET_KEY_FILE": "[encrypts a new cluster](migration.md#the-encryption-key)",
    MINIO_KMS_AUTO_ENCRYPTION: "`on` makes `aws:kms` the default, and needs an encrypted cluster",
    MINIO_NOTIFY_KIND_SETTING: "defines a [webhook or a queue](notifications.md#minios-variables)",
    "MINIO_AUDIT_WEBHOOK_ENABLE MINIO_AUDIT_WEBHOOK_ENDPOINT":
      "define an [audit webhook](audit-webhook.md#settings). `qdfs up` and `qdfs s3` read them, too",
    MINIO_IDENTITY_OPENID_CONFIG_URL: "defines an [OpenID Connect provider](single-sign-on.md#minios-variables)",
    MINIO_IDENTITY_LDAP_SERVER_ADDR:
      "defines an [LDAP directory](ldap.md#minios-variables). `qdfs s3` and `qdfs user` read it, too",
    MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD: "the password of the account that searches that directory",
    MINIO_STS_DURATION: "the maximum duration of an OpenID Connect or LDAP session",
    MINIO_CONFIG_ENV_FILE: "a [file of variables](../start/one-machine.md#minios-arguments-and-variables)",
    "MINIO_SCHEME MINIO_SCHEME_FILE":
      "`https` [asks for a certificate](../operations/gateways.md#https), and `http` ignores the one in `MINIO_CERTS_DIR`",
    MINIO_CERTS_DIR: "used if `--certs-dir` has no certificate (default with `https`: `/certs`)",
    "MINIO_ARGS MINIO_VOLUMES MINIO_ENDPOINTS MINIO_DATA_DIR":
      "[the data directory](../start/one-machine.md#the-data-directory), or a [list](../start/cluster.md#the-list) of directories or URLs",
    "MINIO_ADDRESS MINIO_API_PORT_NUMBER": "the address or port of S3",
    "MINIO_CONSOLE_ADDRESS MINIO_CONSOLE_PORT_NUMBER": "the address or port of the web console",
    MINIO_OPTS:
      "`--address`, `--console-address`, `--certs-dir` and `--config-dir` apply. `--quiet`, `--json` and `--anonymous` are ignored, and anything else is refused. `qdfs up` and `qdfs s3` refuse the first four",
    "MINIO_INTERFACE MINIO_BROWSER_HSTS_SECONDS": "refused",
    MINIO_BROWSER: "`off` turns the web console off",
    MINIO_SERVER_URL: "the S3 endpoint for share links and the web console's client configurations",
    MINIO_BROWSER_REDIRECT_URL: "where a browser that opens the S3 port is redirected (default: the web console's port)",
    MINIO_BROWSER_REDIRECT: "`off` turns that redirect off",
    MINIO_DEFAULT_BUCKETS: "buckets to create",
    "MINIO_SITE_REGION MINIO_REGION MINIO_REGION_NAME": "the region",
    MINIO_STORAGE_CLASS_STANDARD:
      "`EC:m` says how many disks of a new store may fail, from 1 to 4. The quorum and the erasure code follow from that",
    "MINIO_COMPRESSION_ENABLE MINIO_COMPRESS_ENABLE MINIO_COMPRESS": "`on` is `--compress`, and `off` is `--no-compress`",
    "MINIO_COMPRESSION_ALLOW_ENCRYPTION MINIO_COMPRESS_ALLOW_ENCRYPTION": "must be `on` for those to compress an encrypted store",
    MINIO_DOMAIN: "as `--domain`",
    KUBERNETES_SERVICE_HOST: "set by Kubernetes. The host `minio.DOMAIN` is then the Service, not a bucket",
    MINIO_API_ROOT_ACCESS: "`off` is refused, because the root key always has all rights",
    MINIO_CONFIG: "refused",
    MINIO_WORM: "`on` is refused. Use object lock instead",
    MINIO_PROMETHEUS_AUTH_TYPE: "`public` has the effect of `--public-metrics`",
    MINIO_API_CORS_ALLOW_ORIGIN: "the CORS origins that may use S3 (default: all)",
  },
  "Importing from another service": {
    "AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN": "the keys with which `qdfs import` signs its requests",
    "AWS_REGION AWS_DEFAULT_REGION": "the region of the other service",
    "AWS_ENDPOINT_URL_S3 AWS_ENDPOINT_URL": "where `s3://BUCKET` is, if not at Amazon",
    AWS_CA_BUNDLE: "a PEM file with the certificate authorities to trust for the other service, instead of the usual ones",
    "HTTPS_PROXY HTTP_PROXY":
      "the proxy for an `https://` or `http://` service, as `http://[USER:PASSWORD@]HOST:PORT`. Imports, mirrors, backups and restores use it if a direct connection fails or takes ten seconds. Names in lower case take precedence",
    NO_PROXY: "domains, addresses and CIDR ranges, separated by commas, that never use the proxy. Neither does localhost",
    NODE_USE_ENV_PROXY: "`1` uses the proxy without trying a direct connection",
    "AWS_PROFILE AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE":
      "the [AWS profile](other-services.md#aws-profiles) that supplies any settings missing from the variables above, and the files that define it",
    "AWS_DEFAULT_PROFILE AWS_IGNORE_CONFIGURED_ENDPOINT_URLS AWS_USE_FIPS_ENDPOINT AWS_USE_DUALSTACK_ENDPOINT":
      "choose the profile and the endpoint, as in the AWS CLI",
    QDFS_CHECK_ETAGS:
      "`off` lets imports and mirrors copy objects whose ETag [only looks like an MD5](other-services.md#how-services-differ)",
  },
  Traces: {
    "OTEL_EXPORTER_OTLP_ENDPOINT OTEL_EXPORTER_OTLP_TRACES_ENDPOINT":
      "the collector of [traces](../operations/monitoring.md#traces). `/v1/traces` is added to the first; the second is the whole URL",
    "OTEL_EXPORTER_OTLP_HEADERS OTEL_EXPORTER_OTLP_TRACES_HEADERS": "headers for the collector, as in `x-api-key=SECRET`",
    "OTEL_EXPORTER_OTLP_PROTOCOL OTEL_EXPORTER_OTLP_TRACES_PROTOCOL": "`grpc` gets a warning, because traces are sent over HTTP",
    "OTEL_TRACES_SAMPLER OTEL_TRACES_SAMPLER_ARG": "which traces to record",
    "OTEL_SERVICE_NAME OTEL_RESOURCE_ATTRIBUTES": "the service name and attributes of the process in traces",
    "OTEL_SDK_DISABLED OTEL_TRACES_EXPORTER": "`true` in the first, or `none` in the second, turns traces off",
    TRACEPARENT: "the trace that a command is part of",
  },
};

export const DESCRIBED_VARIABLES: readonly string[] = Object.values(GROUPS)
  .flatMap(Object.keys)
  .flatMap((names) => names.split(" "));

export function environmentPage(): readonly Block[] {
  return [
    ["# Environment variables"],
    wrap("Most [flags of a server](commands.md#servers) can be set by a variable. This page lists all other variables."),
    wrap(
      "A server lists the `QDFS_` variables that it does not know. It refuses to start if one of them looks like a misspelled setting for encryption, TLS, authentication, addresses, the audit log or backups. A command that names no store refuses a misspelling of a variable that would select one.",
    ),
    ...Object.entries(GROUPS).flatMap(([title, variables]) => [
      [`## ${title}`],
      markdownTable(
        ["variable", "meaning"],
        Object.entries(variables).map(([names, meaning]) => [names.split(" ").map(code).join(", "), meaning]),
      ),
    ]),
  ];
}
