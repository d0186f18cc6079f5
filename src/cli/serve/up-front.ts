/** Turns the flags of `qdfs server` and `qdfs up` into the settings of their S3 gateway and web console (front.ts). */

import { QdfsError } from "../../core/base/errors.ts";
import { parseCount } from "../../core/base/units.ts";
import { targetId } from "../../core/bucket-settings/notification-rules.ts";
import type { LdapConfig } from "../../frontends/iam/ldap/config.ts";
import type { ProviderConfig } from "../../frontends/iam/oidc/config.ts";
import type { TargetOptions } from "../../frontends/s3/notifications/target.ts";
import { parseBucket } from "../flags/bucket-flag.ts";
import { HOST_DEFAULT, S3_PORT_OFFSET } from "../flags/defaults.ts";
import { gatewayCountOf } from "../flags/gateways-flag.ts";
import { PORT_MAX, validateHost } from "../flags/options.ts";
import { distinctTargets } from "../flags/target-flags.ts";
import { type GatewayFlags, gatewaySettingsOf } from "./gateway-command.ts";
import { oneDirectoryOf } from "./ldap-settings.ts";
import { distinctProviders } from "./oidc-file.ts";
import { givenKey, minioKey } from "./s3-access.ts";
import type { RuntimeFlags } from "./server-runtime.ts";
import type { MirrorFlags } from "./up-mirror.ts";
import type { ProvisionFile } from "./up-provision.ts";
import type { UpS3Options } from "./up-s3.ts";

export interface FrontFlags extends GatewayFlags, RuntimeFlags {
  readonly host: string | undefined;
  readonly bucket: readonly string[];
  readonly provision?: string | undefined;
  readonly s3Port: string | undefined;
  readonly noS3: boolean;
  readonly secure?: boolean;
  /** The address on which the web console listens. Default: `host`. */
  readonly consoleHost?: string | undefined;
  readonly consolePort: string | undefined;
  readonly noConsole: boolean;
  /** The S3 endpoint that the web console offers for links and clients. Default: the address on which the gateway listens. */
  readonly publicEndpoint?: string | undefined;
  readonly consoleUrl?: UpS3Options["consoleUrl"];
  /** The buckets of MINIO_DEFAULT_BUCKETS, written as for --bucket. */
  readonly minioBuckets?: readonly string[];
  /** The webhooks and queues from MinIO's variables. A flag with the same name and kind takes precedence. */
  readonly minioTargets?: readonly TargetOptions[];
  readonly minioProviders?: readonly ProviderConfig[];
  readonly minioLdap?: LdapConfig | undefined;
  readonly kms?: UpS3Options["kms"];
  readonly authoritiesDir?: string;
}

interface Port {
  readonly number: number;
  /** False if the user did not ask for this port. The cluster then runs without the service if the port is in use. */
  readonly isRequired: boolean;
}

export interface WantedFront {
  readonly s3: UpS3Options;
  readonly provision?: ProvisionFile | undefined;
  readonly s3Port: Port;
  readonly gateways: number;
  readonly log: RuntimeFlags;
  readonly page: { readonly host: string; readonly port: Port; readonly endpoint?: string | undefined } | undefined;
}

/**
 * The front end that the flags ask for, or undefined for none. `port` is the SuperNode's. @throws QdfsError BAD_USAGE, LOCAL_FILE
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it combines many flags
export function frontOf(flags: FrontFlags & Partial<Pick<MirrorFlags, "mirror">>, port: number): WantedFront | undefined {
  const { host, consolePort } = flags;
  if (host !== undefined) validateHost(host);
  if (host === undefined && consolePort !== undefined) throw new QdfsError("BAD_USAGE", "--console-port needs --host");
  const settings = gatewaySettingsOf(flags);
  const named = [...(flags.minioTargets ?? []), ...(settings.targets ?? [])];
  const targets = distinctTargets(named);
  const gateways = gatewayCountOf(flags.gateways, host !== undefined, flags.memory);
  const ofMinio = (flags.minioBuckets ?? []).map((text) => ({ ...parseBucket(text), isFromMinio: true }));
  const buckets = [...ofMinio, ...flags.bucket.map((text) => parseBucket(text))];
  const ldap = oneDirectoryOf(settings.ldap, flags.minioLdap);
  const providers = distinctProviders([...(flags.minioProviders ?? []), ...(settings.providers ?? [])]);
  const { env } = process;
  const hasFile = flags.provision !== undefined || Boolean(env.QDFS_PROVISION_TEXT?.trim());
  if (flags.noS3) {
    if (hasFile) throw new QdfsError("BAD_USAGE", "--no-s3 cannot be combined with --provision or QDFS_PROVISION_TEXT");
    if ((host === undefined || flags.secure) && buckets.length === 0) return undefined;
    throw new QdfsError("BAD_USAGE", `--no-s3 cannot be combined with ${buckets.length > 0 ? "--bucket" : "--host"}`);
  }
  const above = (first: number, offset: number) => (first === 0 || first + offset > PORT_MAX ? 0 : first + offset);
  const s3Port = flags.s3Port === undefined ? above(port, S3_PORT_OFFSET) : parseCount(flags.s3Port, "--s3-port", 0, PORT_MAX);
  const pagePort = consolePort === undefined ? above(s3Port, 1) : parseCount(consolePort, "--console-port", 0, PORT_MAX);
  const hasPage = host !== undefined && !flags.noConsole;
  if (hasPage && pagePort === s3Port && s3Port !== 0)
    throw new QdfsError("BAD_USAGE", `S3 and the web console cannot both have port ${s3Port}`);
  return {
    s3: {
      ...settings,
      consoleUrl: flags.consoleUrl,
      publicUrl: flags.publicEndpoint,
      targets,
      providers,
      ldap,
      kms: flags.kms,
      authoritiesDir: flags.authoritiesDir,
      host: host ?? HOST_DEFAULT,
      buckets,
      key: givenKey(flags) ?? minioKey(),
    },
    provision: hasFile
      ? { file: flags.provision, env, targets: targets.map(targetId), buckets, hasMirror: flags.mirror !== undefined }
      : undefined,
    s3Port: { number: s3Port, isRequired: flags.s3Port !== undefined || host !== undefined || buckets.length > 0 },
    gateways,
    log: flags,
    page: hasPage
      ? {
          host: flags.consoleHost ?? host,
          port: { number: pagePort, isRequired: consolePort !== undefined },
          endpoint: flags.publicEndpoint,
        }
      : undefined,
  };
}
