/** An S3 gateway as a real process, and Bun's own client for it. */

import { sign } from "aws4";
import { S3Client } from "bun";
import type { GatewayReady } from "../../src/cli/serve/serving.ts";
import { endWithThisProcess } from "../../src/tools/children.ts";
import type { LocalCluster } from "../../src/tools/local-cluster.ts";

interface Sent {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
}

export class S3Gateway {
  readonly ready: GatewayReady;
  readonly #child: Bun.Subprocess;

  private constructor(ready: GatewayReady, child: Bun.Subprocess) {
    this.ready = ready;
    this.#child = child;
  }

  static async start(
    { binary, env }: LocalCluster,
    more: Readonly<Record<string, string>> = {},
    flags: readonly string[] = [],
  ): Promise<S3Gateway> {
    const child = Bun.spawn([binary, "s3", "--port", "0", "--json", ...flags], {
      stdin: "ignore",
      stdout: "pipe",
      stderr: "inherit",
      env: { ...env, ...more },
    });
    endWithThisProcess(child);
    let line = "";
    for await (const piece of child.stdout.pipeThrough(new TextDecoderStream())) {
      line += piece;
      if (line.includes("\n")) return new S3Gateway(JSON.parse(line), child);
    }
    throw new Error(`the gateway did not start: exit ${await child.exited}`);
  }

  /** The same gateway for somebody with another access key. */
  as({ accessKey, secretKey }: Pick<GatewayReady, "accessKey" | "secretKey">): S3Gateway {
    return new S3Gateway({ ...this.ready, accessKey, secretKey }, this.#child);
  }

  bucket(bucket: string, secretAccessKey = this.ready.secretKey): S3Client {
    const { endpoint, accessKey: accessKeyId, region } = this.ready;
    return new S3Client({ endpoint, accessKeyId, secretAccessKey, region, bucket });
  }

  /** Sends a request that Bun's client has no method for. */
  async fetch(method: "GET" | "PUT" | "DELETE", bucket: string, key: string, init: RequestInit = {}): Promise<Response> {
    return await fetch(this.bucket(bucket).presign(key, { method }), { ...init, method });
  }

  /** Signs and sends any request, such as POST to `/photos/a?uploads`. */
  async send(method: string, path: string, { headers = {}, body }: Sent = {}): Promise<Response> {
    const { endpoint, accessKey: accessKeyId, secretKey: secretAccessKey, region } = this.ready;
    const all = { "X-Amz-Content-Sha256": "UNSIGNED-PAYLOAD", ...headers };
    const options = { service: "s3", region, method, host: new URL(endpoint).host, path, headers: all };
    const signed = sign(options, { accessKeyId, secretAccessKey });
    return await fetch(`${endpoint}${path}`, { method, headers: signed.headers, ...(body !== undefined && { body }) });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
  }
}
