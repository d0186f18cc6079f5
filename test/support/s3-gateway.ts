/** An S3 gateway as a real process, and Bun's own client for it. */

import { S3Client } from "bun";
import type { GatewayReady } from "../../src/cli/serve/serving.ts";
import type { LocalCluster } from "../../src/tools/local-cluster.ts";
import { S3Caller, type S3Key } from "./s3-caller.ts";
import { spawnServer } from "./spawn-server.ts";

export class S3Gateway extends S3Caller {
  readonly ready: GatewayReady;
  readonly #child: Bun.Subprocess;

  private constructor(ready: GatewayReady, child: Bun.Subprocess) {
    super(ready);
    this.ready = ready;
    this.#child = child;
  }

  static async start(
    { binary, env }: LocalCluster,
    more: Readonly<Record<string, string>> = {},
    flags: readonly string[] = [],
  ): Promise<S3Gateway> {
    const server = spawnServer<GatewayReady>([binary, "s3", "--port", "0", "--json", ...flags], {
      env: { ...env, ...more },
      name: "the gateway",
      onLine: (line, stream) => stream === "stderr" && process.stderr.write(`${line}\n`),
    });
    const ready = await server.ready;
    // A gateway never prints a secret that it was given.
    return new S3Gateway(
      { ...ready, secretKey: ready.secretKey || ({ ...env, ...more }.QDFS_S3_SECRET_KEY ?? "") },
      server.child,
    );
  }

  /** The same gateway for somebody with another key, or with none. */
  override as(key: S3Key | undefined): S3Gateway {
    const { accessKey, secretKey, token } = key ?? {};
    return new S3Gateway({ ...this.ready, accessKey, secretKey, token }, this.#child);
  }

  bucket(bucket: string, secretAccessKey = this.ready.secretKey): S3Client {
    const { endpoint, accessKey: accessKeyId, region } = this.ready;
    return new S3Client({ endpoint, accessKeyId, secretAccessKey, region, bucket });
  }

  /** Sends a request that Bun's client has no method for. */
  async fetch(method: "GET" | "PUT" | "DELETE", bucket: string, key: string, init: RequestInit = {}): Promise<Response> {
    return await fetch(this.bucket(bucket).presign(key, { method }), { ...init, method });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
  }
}
