/** The flags of the commands that run an S3 gateway. */

import { Option } from "clipanion";
import { parseAddressRange } from "../../core/base/address-range.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { processMemoryBytes } from "../../core/base/memory/memory-budget.ts";
import { typedOrigin } from "../../core/base/web-address.ts";
import type { S3Options } from "../../frontends/s3/serve.ts";
import { type Environment, secretOfVariable } from "../../host/local/small-file.ts";
import { accessLogOf, accessLogOptions } from "../flags/access-log-flags.ts";
import { gatewaysOption } from "../flags/gateways-flag.ts";
import { memoryOption } from "../flags/memory-flag.ts";
import { queueOption, targetsOf, webhookOption } from "../flags/target-flags.ts";
import type { Output } from "../output/output.ts";
import { asFlags } from "../parsing/arguments.ts";
import { auditWebhookOption, auditWebhooksOf } from "./audit-webhook-flag.ts";
import type { GroupOptions } from "./gateway-group.ts";
import { ldapInFile } from "./ldap-settings.ts";
import { providersInFile } from "./oidc-file.ts";
import { REGION_DEFAULT } from "./s3-access.ts";
import type { RuntimeFlags } from "./server-runtime.ts";
import { ServiceCommand } from "./service-command.ts";

export abstract class GatewayCommand extends ServiceCommand {
  readonly region = Option.String("--region", {
    description: `NAME region that is reported to clients, which may use any (default: ${REGION_DEFAULT})`,
  });
  readonly domain = Option.String("--domain", {
    description: "NAME also accept virtual-hosted-style requests to BUCKET.NAME; separate several names with commas",
  });
  readonly tlsCert = Option.String("--tls-cert", {
    description: "FILE serve HTTPS with this TLS certificate, in PEM; it is reloaded when it changes",
  });
  readonly tlsKey = Option.String("--tls-key", { description: "FILE private key of the certificate" });
  readonly corsOrigin = Option.Array("--cors-origin", {
    description: "ORIGIN CORS origin that may use buckets without their own CORS rules; * is a wildcard; may be repeated",
  });
  readonly trustedProxy = Option.Array("--trusted-proxy", {
    description:
      "RANGE for policies and logs, trust X-Forwarded-For and -Proto from a reverse proxy at these addresses, as in 10.0.0.0/24; may be repeated",
  });
  readonly s3AccessKeyFile = Option.String("--s3-access-key-file", {
    description: "FILE read the root key's access key from this file, instead of QDFS_S3_ACCESS_KEY",
  });
  readonly s3SecretKeyFile = Option.String("--s3-secret-key-file", {
    description: "FILE read the root key's secret key from this file, instead of QDFS_S3_SECRET_KEY",
  });
  readonly oidc = Option.String("--oidc", {
    description:
      "FILE let people and programs sign in through the OpenID Connect providers in this file (see docs/guides/single-sign-on.md)",
  });
  readonly ldap = Option.String("--ldap", {
    description:
      "FILE let people sign in with their name and password from the LDAP directory in this file (see docs/guides/ldap.md)",
  });
  readonly publicMetrics = Option.Boolean("--public-metrics", false, {
    description: "let everybody read /minio/v2/metrics/cluster (default: it needs a bearer token, such as QDFS_METRICS_TOKEN)",
  });
  readonly noZeroCopy = Option.Boolean("--no-zero-copy", false, {
    description: "copy every download instead of sending it from the page cache, which costs more CPU time",
  });
  readonly accessLog = accessLogOptions.accessLog();
  readonly accessLogSize = accessLogOptions.accessLogSize();
  readonly auditWebhook = auditWebhookOption();
  readonly webhook = webhookOption();
  readonly queue = queueOption();
  readonly gateways = gatewaysOption();
  readonly memory = memoryOption();
}

export type GatewayFlags = Omit<GatewayCommand, keyof ServiceCommand> & {
  /** Set by `qdfs server`, which behaves like MinIO where that differs from Amazon. */
  readonly serverDefaults?: boolean;
};
export type GatewaySettings = Pick<
  S3Options,
  | "region"
  | "configuredRegion"
  | "domain"
  | "tls"
  | "corsOrigins"
  | "guessesFormTypes"
  | "trustedProxies"
  | "targets"
  | "providers"
  | "ldap"
  | "metricsAccess"
  | "accessLog"
  | "auditWebhooks"
  | "noZeroCopy"
>;

/** @throws QdfsError BAD_USAGE */
export function gatewaySettingsOf(
  {
    region,
    domain,
    tlsCert,
    tlsKey,
    corsOrigin = [],
    trustedProxy = [],
    webhook,
    queue,
    oidc,
    ldap,
    publicMetrics,
    accessLog,
    accessLogSize,
    auditWebhook,
    noZeroCopy,
    serverDefaults = false,
  }: GatewayFlags,
  env: Environment = process.env,
): GatewaySettings {
  if ((tlsCert === undefined) !== (tlsKey === undefined))
    throw new QdfsError("BAD_USAGE", "--tls-cert and --tls-key must be used together");
  return {
    region: region ?? REGION_DEFAULT,
    configuredRegion: region,
    domain,
    tls: tlsCert === undefined || tlsKey === undefined ? undefined : { cert: tlsCert, key: tlsKey },
    corsOrigins: corsOrigin.flatMap((text) => text.split(",")).map((text) => parseOrigin(text, "--cors-origin")),
    guessesFormTypes: serverDefaults,
    trustedProxies: trustedProxy.flatMap((text) => text.split(",")).map(parseProxies),
    targets: targetsOf({ webhook, queue }, env),
    providers: oidc === undefined ? [] : providersInFile(oidc),
    ldap: ldap === undefined ? undefined : ldapInFile(ldap),
    accessLog: accessLogOf({ accessLog, accessLogSize }),
    auditWebhooks: auditWebhooksOf(auditWebhook, env),
    noZeroCopy,
    metricsAccess: { isPublic: publicMetrics, token: metricsToken(env) },
  };
}

/** How `count` gateways run. The further ones get as much memory as this process, and log through its output. */
export function groupOptionsOf(count: number, { quiet, verbose, logFormat, noRest }: RuntimeFlags, output: Output): GroupOptions {
  const memory = processMemoryBytes()?.toString();
  return {
    count,
    flags: asFlags({ quiet, verbose, logFormat, noRest, memory }),
    say: (text, server) => output.notice(text, server),
  };
}

/** @throws QdfsError BAD_USAGE, LOCAL_FILE */
function metricsToken(env: Environment): string | undefined {
  const token = secretOfVariable("QDFS_METRICS_TOKEN", env)?.trim();
  if (token === undefined || /^[!-~]{8,}$/.test(token)) return token;
  throw new QdfsError("BAD_USAGE", "QDFS_METRICS_TOKEN must have at least 8 ASCII characters, and no spaces");
}

/** @throws QdfsError BAD_USAGE */
function parseProxies(text: string): string {
  if (parseAddressRange(text.trim()) !== undefined) return text.trim();
  throw new QdfsError(
    "BAD_USAGE",
    `--trusted-proxy takes an IP address or a range such as 10.0.0.0/24, not ${JSON.stringify(text)}`,
  );
}

/** @throws QdfsError BAD_USAGE */
export function parseOrigin(text: string, flag: string): string {
  const { origin, mistake } = typedOrigin(text);
  if (mistake === undefined) return origin;
  throw new QdfsError("BAD_USAGE", `${flag} cannot take ${JSON.stringify(text)}: ${mistake}`);
}
