import { Command, Option } from "clipanion";
import { type Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseAddresses, parseCount } from "../../../core/base/units.ts";
import { isGeneratedKey } from "../../../frontends/iam/keys/open-keys.ts";
import type { S3Options } from "../../../frontends/s3/serve.ts";
import { PARENT_ENV } from "../../../host/supervisor/child-protocol.ts";
import { DEFAULT_SUPERNODE } from "../../base/base-command.ts";
import { cacheSizeOption, parseCacheSize } from "../../flags/cache-size-flag.ts";
import { HOST_DEFAULT } from "../../flags/defaults.ts";
import { gatewayCountOf } from "../../flags/gateways-flag.ts";
import { applyMemory } from "../../flags/memory-flag.ts";
import { PORT_MAX, validateHost } from "../../flags/options.ts";
import { givenSupernode, supernodeFileOption } from "../../flags/supernode-flags.ts";
import { addressesOf } from "../../locations/clusters.ts";
import type { Output } from "../../output/output.ts";
import { GatewayCommand, gatewaySettingsOf, groupOptionsOf } from "../../serve/gateway-command.ts";
import { oneDirectoryOf } from "../../serve/ldap-settings.ts";
import { minioLdapOf } from "../../serve/minio-ldap.ts";
import { formatAccess, formatListening, givenKey } from "../../serve/s3-access.ts";
import { answersWithSecrets } from "../../serve/secrets-file.ts";
import { serverRuntime } from "../../serve/server-runtime.ts";
import { CLUSTER_HEALTH_ROUTE } from "../../serve/service-command.ts";
import { endWithParent, type GatewayReady, serveUntilStopped } from "../../serve/serving.ts";

const PORT_DEFAULT = "9000";
const SECRET_HINT =
  "  its secret key is printed only on a terminal. To get another key: qdfs key create --role writer --policies";

export class S3Command extends GatewayCommand {
  static override paths = [["s3"]];
  static override usage = Command.Usage({
    details: `
      Runs an S3-compatible gateway until SIGTERM or SIGINT. Buckets are the top-level directories of the cluster, and objects
      are files, so S3 clients and \`qdfs\` see the same data.

      A cluster can have any number of gateways, for example behind a load balancer. They are stateless, and all consistency
      guarantees hold across them. One gateway uses about one CPU core. With --gateways, several share the port.

      With --cache, the gateway has a read cache in memory and in that directory. It still checks the current version and the
      permissions with the cluster on every request. If the DataNodes are encrypted, so is the cache.

      For a secure cluster, a gateway needs a token of its own (\`qdfs token create --role gateway\`), which you pass in
      QDFS_SUPERNODE or --supernode-file. Each client gets an access key from \`qdfs key create\`, and can do what it allows.

      In an open cluster, all clients share an access key, which the first gateway generates. Its secret is printed on a
      terminal, but never into a log. To add a key that your scripts already use, set QDFS_S3_ACCESS_KEY and QDFS_S3_SECRET_KEY.
    `,
    examples: [
      ["For the cluster on this machine", "$0 s3"],
      ["For another cluster, and reachable from elsewhere", "$0 s3 --supernode 10.0.0.9:7000 --host 10.0.0.5"],
      ["For a secure cluster", "$0 s3 --supernode-file gateway-token --host 10.0.0.5"],
      ["On four CPU cores", "$0 s3 --host 10.0.0.5 --gateways 4"],
      ["Over HTTPS", "$0 s3 --host 10.0.0.5 --tls-cert fullchain.pem --tls-key privkey.pem"],
      ["Buckets also as photos.s3.example.com", "$0 s3 --domain s3.example.com"],
      ["With a read cache, for a remote cluster", "$0 s3 --supernode 10.0.0.9:7000 --cache /var/cache/qdfs --cache-size 100GiB"],
      [
        "Notify a web server of changes (see docs/guides/buckets.md#notifications)",
        "$0 s3 --webhook index=http://10.0.0.8:8080/changed",
      ],
    ],
  });

  readonly port = Option.String("--port", PORT_DEFAULT, {
    description: `PORT port to listen on; 0: any free port (default: ${PORT_DEFAULT})`,
  });
  readonly host = Option.String("--host", HOST_DEFAULT, { description: `HOST address to listen on (default: ${HOST_DEFAULT})` });
  readonly supernode = Option.String("--supernode", {
    description: `HOST:PORT[,…] addresses of SuperNodes or DataNodes (default: QDFS_SUPERNODE, then the cluster of \`qdfs login\`, then your usual store on this machine, at first ${DEFAULT_SUPERNODE})`,
  });
  readonly supernodeFile = supernodeFileOption();
  readonly cache = Option.String("--cache", { description: "DIR directory of the read cache (default: no cache)" });
  readonly cacheSize = cacheSizeOption();

  override async run(output: Output): Promise<Exit> {
    const isChild = process.env[PARENT_ENV] === "gateway";
    const gateways = isChild ? 1 : gatewayCountOf(this.gateways, false);
    applyMemory(this.memory, "gateway", { gateway: gateways }, output);
    if (isChild) return await (await import("../../serve/child-gateway.ts")).serveAsChild(this);
    endWithParent();
    const port = parseCount(this.port, "--port", 0, PORT_MAX);
    validateHost(this.host);
    const settings = gatewaySettingsOf(this);
    const ldap = oneDirectoryOf(settings.ldap, minioLdapOf(process.env));
    const cache = cacheOf(this);
    const group = groupOptionsOf(gateways, this, output);
    if (cache !== undefined && group.count > 1)
      throw new QdfsError("BAD_USAGE", "--cache needs --gateways 1, because several gateways cannot share a cache");
    const given = givenSupernode(this);
    const named = given === undefined ? addressesOf(undefined) : parseAddresses(given);
    const addresses = named ?? (await (await import("../../base/local-stores.ts")).usualAddresses());
    const key = givenKey(this);
    const [{ serveGateways }, runtime] = await Promise.all([import("../../serve/gateway-group.ts"), serverRuntime(this, "s3")]);
    const { drain, ...access } = await serveGateways(
      { ...settings, ldap, host: this.host, port, addresses, key, cache, runtime },
      group,
    );
    const isGenerated = key === undefined && isGeneratedKey(access);
    const isShown = isGenerated && answersWithSecrets(undefined, this.json);
    const secretKey = isShown ? access.secretKey : "";
    const ready: GatewayReady = { event: "ready", role: "s3", ...access, secretKey, pid: process.pid };
    const words = [
      `qdfs s3 is running on ${formatListening(access.endpoint)} (pid ${process.pid})`,
      ...(isGenerated && !isShown ? [SECRET_HINT] : []),
      ...formatAccess(access, isShown),
    ];
    this.noteHealth(output, access.endpoint, CLUSTER_HEALTH_ROUTE);
    return await serveUntilStopped(output, ready, words.join("\n"), drain);
  }
}

/** @throws QdfsError BAD_USAGE */
function cacheOf({ cache, cacheSize }: S3Command): S3Options["cache"] {
  if (cache === "") throw new QdfsError("BAD_USAGE", "--cache needs the name of a directory");
  if (cache !== undefined) return { directory: cache, sizeBytes: parseCacheSize(cacheSize) };
  if (cacheSize !== undefined) throw new QdfsError("BAD_USAGE", "--cache-size needs --cache DIR");
  return undefined;
}
