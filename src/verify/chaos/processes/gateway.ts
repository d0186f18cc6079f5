/** An S3 gateway of a chaos run, as a child process. In the network, it counts as a client. */

import { realRuntime } from "../../../adapters/runtime/runtime.ts";
import { assert, QdfsError } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { CLUSTER_START_MS } from "../../../core/limits.ts";
import { Connection, type ConnectionOptions } from "../../../frontends/s3-client/connection.ts";
import { Child } from "../../../host/supervisor/child.ts";
import { PARENT_ENV } from "../../../host/supervisor/child-protocol.ts";
import { engineEnv, programArguments } from "../../../host/supervisor/own-program.ts";
import { failureOfResponse, RemoteService } from "../../s3/remote-service.ts";
import type { S3Request, S3Response, S3Service } from "../../s3/service.ts";

const BUCKET = "chaos-s3";
const PREFIX = "check/";
/** The timeout of a request that faults hold up, so that the next one can start. */
const REQUEST_MS = 8_000;
const POLL_MS = 50;

export interface GatewayOptions {
  readonly name: string;
  /** The addresses of the cluster's servers. */
  readonly addresses: readonly string[];
  /** All gateways of a run have the same root key. */
  readonly key: { readonly accessKey: string; readonly secretKey: string };
  /** Receives each line that the gateway writes to stderr. */
  readonly say: (line: string) => void;
  /** Called if the gateway ends without a fault. */
  readonly onDeath: (how: string) => void;
}

export class Gateway {
  readonly #options: GatewayOptions;
  #process: Child | undefined;
  /** Undefined while the gateway does not serve. Each start takes a new port, because the old one may be in use by then. */
  #serving: { readonly access: ConnectionOptions; readonly service: S3Service } | undefined;

  constructor(options: GatewayOptions) {
    this.#options = options;
  }

  get name(): string {
    return this.#options.name;
  }

  get pid(): number | undefined {
    return this.#process?.running ? this.#process.pid : undefined;
  }

  /** Resolves when the gateway serves. @throws QdfsError if it ends before that */
  async start(): Promise<void> {
    const { name, addresses, key, say, onDeath } = this.#options;
    const flags = ["--port", "0", "--gateways", "1", "--supernode", addresses.join(","), "--json"];
    // The user's variables describe another cluster, with its own keys and certificates.
    const inherited = Object.entries(process.env).filter(([variable]) => !/^QDFS_(?!DEBUG$|CACHE)/.test(variable));
    const own = { [PARENT_ENV]: "chaos", QDFS_S3_ACCESS_KEY: key.accessKey, QDFS_S3_SECRET_KEY: key.secretKey };
    const ready = Promise.withResolvers<URL>();
    const child = new Child([process.execPath, ...programArguments(), "s3", ...flags], {
      endsWithInput: true,
      env: { ...Object.fromEntries(inherited), ...engineEnv(), ...own },
      stdout: (line) => {
        const said = parseJson(line);
        if (typeof said === "object" && said !== null && "endpoint" in said) ready.resolve(new URL(String(said.endpoint)));
      },
      stderr: say,
    });
    this.#process = child;
    const ended = child.exited.then((how) => {
      if (this.#process !== child) return;
      if (this.#serving !== undefined) onDeath(how);
      this.#serving = undefined;
    });
    const endpoint = await Promise.race([ready.promise, ended]);
    if (endpoint === undefined) throw new QdfsError("NODE_UNREACHABLE", `${name} ended before it was ready`, { name });
    const access = { ...key, endpoint, region: "us-east-1", runtime: realRuntime("quiet") };
    const service = new RemoteService({
      ...access,
      endpoints: [endpoint],
      bucket: BUCKET,
      prefix: PREFIX,
      timeoutMs: REQUEST_MS,
    });
    this.#serving = { access, service };
  }

  /** Sends SIGKILL and waits until the process has ended. */
  async kill(): Promise<void> {
    this.#serving = undefined;
    await this.#process?.stop("SIGKILL");
  }

  /** Waits for a gateway that is down. Otherwise requests that fail at once would use up the rounds of the check. */
  async send(request: S3Request): Promise<S3Response> {
    for (let waitedMs = 0; this.#serving === undefined && waitedMs < REQUEST_MS; waitedMs += POLL_MS) await Bun.sleep(POLL_MS);
    if (this.#serving === undefined) throw new QdfsError("NODE_UNREACHABLE", `${this.name} is down`);
    return await this.#serving.service.send(0, request);
  }

  async createBucket(): Promise<void> {
    if (this.#serving === undefined) throw new QdfsError("NODE_UNREACHABLE", `${this.name} is down`);
    const response = await new Connection(this.#serving.access).exchange({ method: "PUT", path: `/${BUCKET}` }, CLUSTER_START_MS);
    if (response.status !== 200) throw failureOfResponse(response, BUCKET);
  }
}

/** Creates the bucket of the run, and returns the service whose endpoints are these gateways. @throws QdfsError */
export async function serviceOf(gateways: readonly Gateway[]): Promise<S3Service> {
  await gateways[0]?.createBucket();
  return {
    endpoints: gateways.map(({ name }) => name),
    bucket: BUCKET,
    prefix: PREFIX,
    send: (endpoint, request) => {
      const gateway = gateways[endpoint];
      assert(gateway !== undefined, "the endpoint exists");
      return gateway.send(request);
    },
  };
}
