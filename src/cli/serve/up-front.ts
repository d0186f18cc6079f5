/** The front end of `qdfs up`: the S3 gateway and, for other machines, the web console. */

import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { parseCount } from "../../core/base/units.ts";
import type { Runtime } from "../../core/ports.ts";
import type { AccessKey } from "../../frontends/iam/keys/open-keys.ts";
import type { ProviderConfig } from "../../frontends/iam/oidc/config.ts";
import type { S3Server } from "../../frontends/s3/serve.ts";
import type { WebhookOptions } from "../../frontends/s3/webhooks/webhook.ts";
import { parseBucket } from "../flags/bucket-flag.ts";
import { HOST_DEFAULT, S3_PORT_OFFSET } from "../flags/defaults.ts";
import { gatewayCountOf } from "../flags/gateways-flag.ts";
import { PORT_MAX, validateHost } from "../flags/options.ts";
import { distinctWebhooks } from "../flags/webhook-flag.ts";
import type { Output } from "../output/output.ts";
import { type GatewayFlags, gatewaySettingsOf, groupOptionsOf } from "./gateway-command.ts";
import { distinctProviders } from "./oidc-file.ts";
import { givenKey, minioKey } from "./s3-access.ts";
import type { RuntimeFlags } from "./server-runtime.ts";
import type { S3Access } from "./serving.ts";
import type { MirrorFlags } from "./up-mirror.ts";
import { applyProvisionFile, type ProvisionFile } from "./up-provision.ts";
import { serveUpS3, type UpS3Options } from "./up-s3.ts";

export interface FrontFlags extends GatewayFlags, RuntimeFlags {
  readonly host: string | undefined;
  readonly bucket: readonly string[];
  readonly provision?: string | undefined;
  readonly s3Port: string | undefined;
  readonly noS3: boolean;
  /** The address on which the web console listens. Default: `host`. */
  readonly consoleHost?: string | undefined;
  readonly consolePort: string | undefined;
  readonly noConsole: boolean;
  /** The S3 endpoint that the web console offers for links and clients. Default: the address on which the gateway listens. */
  readonly publicEndpoint?: string | undefined;
  readonly consoleUrl?: UpS3Options["consoleUrl"];
  /** The buckets of MINIO_DEFAULT_BUCKETS, written as for --bucket. */
  readonly minioBuckets?: readonly string[];
  /** The webhooks from MinIO's variables. A --webhook of the same name takes precedence. */
  readonly minioWebhooks?: readonly WebhookOptions[];
  readonly minioProviders?: readonly ProviderConfig[];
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
  /** Without --host, the key from MinIO's variables is accepted as well. A string says why that key cannot be used. */
  readonly extraKey: AccessKey | string | undefined;
  readonly provision?: ProvisionFile | undefined;
  readonly s3Port: Port;
  readonly gateways: number;
  readonly log: RuntimeFlags;
  readonly page: { readonly host: string; readonly port: Port; readonly endpoint?: string | undefined } | undefined;
}

export interface Front {
  readonly s3: S3Access;
  readonly isKeyGenerated: boolean;
  /** The URL of the web console that requires a sign-in. */
  readonly page: string | undefined;
  drain(): Promise<void>;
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
  const named = [...(flags.minioWebhooks ?? []), ...(settings.webhooks ?? [])];
  const webhooks = distinctWebhooks(named);
  const gateways = gatewayCountOf(flags.gateways, host !== undefined, flags.memory);
  const ofMinio = (flags.minioBuckets ?? []).map((text) => ({ ...parseBucket(text), isFromMinio: true }));
  const buckets = [...ofMinio, ...flags.bucket.map((text) => parseBucket(text))];
  const { env } = process;
  const hasFile = flags.provision !== undefined || Boolean(env.QDFS_PROVISION_TEXT?.trim());
  if (flags.noS3) {
    if (hasFile) throw new QdfsError("BAD_USAGE", "--no-s3 cannot be combined with --provision or QDFS_PROVISION_TEXT");
    if (host === undefined && buckets.length === 0) return undefined;
    throw new QdfsError("BAD_USAGE", `--no-s3 cannot be combined with ${host === undefined ? "--bucket" : "--host"}`);
  }
  const above = (first: number, offset: number) => (first === 0 || first + offset > PORT_MAX ? 0 : first + offset);
  const s3Port = flags.s3Port === undefined ? above(port, S3_PORT_OFFSET) : parseCount(flags.s3Port, "--s3-port", 0, PORT_MAX);
  const pagePort = consolePort === undefined ? above(s3Port, 1) : parseCount(consolePort, "--console-port", 0, PORT_MAX);
  const hasPage = host !== undefined && !flags.noConsole;
  if (hasPage && pagePort === s3Port && s3Port !== 0)
    throw new QdfsError("BAD_USAGE", `S3 and the web console cannot both have port ${s3Port}`);
  const key = givenKey(flags) ?? (host === undefined ? undefined : minioKey());
  return {
    extraKey: key === undefined && host === undefined ? minioKeyOrProblem() : undefined,
    s3: {
      ...settings,
      consoleUrl: flags.consoleUrl,
      publicUrl: flags.publicEndpoint,
      webhooks,
      providers: distinctProviders([...(flags.minioProviders ?? []), ...(settings.providers ?? [])]),
      kms: flags.kms,
      authoritiesDir: flags.authoritiesDir,
      host: host ?? HOST_DEFAULT,
      buckets,
      key,
      keyUse: host === undefined ? "own" : "replacing",
    },
    provision: hasFile
      ? { file: flags.provision, env, webhooks: webhooks.map(({ name }) => name), buckets, hasMirror: flags.mirror !== undefined }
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

/** The key in MinIO's variables, or an error message. It never stops a local cluster: the variables may be set for other uses. */
function minioKeyOrProblem(): AccessKey | string | undefined {
  try {
    return minioKey();
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return messageOf(error);
  }
}

async function acceptExtraKey(gateway: S3Server, key: AccessKey | string, output: Output): Promise<void> {
  const ignore = (why: string) => output.warning(`MinIO's variables are ignored: ${why}`, { minioVariablesIgnored: why });
  if (typeof key === "string") ignore(key);
  else if (await gateway.addAlias({ ...key, of: gateway.accessKey }))
    output.notice(`the access key ${key.accessKey} from MinIO's variables is valid too, until this command ends`);
  else ignore(`the access key ${key.accessKey} already exists with another secret`);
}

/**
 * Starts the S3 gateway and the web console. `address` is the cluster's address, or its administrator's token. Returns undefined
 * if another program has the default port. @throws QdfsError as serveS3
 */
export async function serveFront(
  wanted: WantedFront,
  runtime: Runtime,
  address: string,
  output: Output,
): Promise<Front | undefined> {
  const onPort = async <Server>(port: Port, flag: string, loss: string, serve: () => Promise<Server>) => {
    try {
      return await serve();
    } catch (error) {
      if (codeOf(error) !== "ADDRESS_IN_USE") throw error;
      const why = `port ${port.number} is in use: choose another one with ${flag}`;
      if (port.isRequired) throw new QdfsError("ADDRESS_IN_USE", why, { port: port.number });
      output.notice(`${loss}, because ${why}`);
      return undefined;
    }
  };
  const { s3, s3Port, page } = wanted;
  const consoleAt = page && { host: page.host, port: page.port.number };
  const group = groupOptionsOf(wanted.gateways, wanted.log, output);
  const applyFile: UpS3Options["applyFile"] = (client) =>
    applyProvisionFile(wanted.provision, { client, runtime, address, server: "", output });
  const serveGateway = () => serveUpS3(runtime, address, s3Port.number, { ...s3, consoleAt, group, applyFile, startLog: output });
  const gateway = await onPort<S3Server>(s3Port, "--s3-port", "S3 clients cannot use this cluster", serveGateway);
  if (gateway === undefined) return undefined;
  if (wanted.extraKey !== undefined) await acceptExtraKey(gateway, wanted.extraKey, output);
  try {
    const served =
      page &&
      (await onPort(page.port, "--console-port", "other machines cannot reach the web console", async () => {
        const { serveSharedPage } = await import("../../frontends/console/serve.ts");
        return await serveSharedPage({
          runtime,
          addresses: [address],
          host: page.host,
          port: page.port.number,
          gateway: { ...gateway, endpoint: page.endpoint ?? gateway.endpoint },
          tls: s3.tls,
        });
      }));
    const drain = async () => void (await Promise.all([gateway.drain(), served?.drain()]));
    return { s3: gateway, isKeyGenerated: s3.key === undefined, page: served?.link, drain };
  } catch (error) {
    await gateway.drain();
    throw error;
  }
}
