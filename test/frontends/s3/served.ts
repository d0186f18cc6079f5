/** A whole cluster with an S3 gateway in this process: real sockets and files, but no executable. */

import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { loadFiles } from "../../../src/cli/serve/served-files.ts";
import type { Client } from "../../../src/client/connect.ts";
import { SCRUB_PERIOD_MS } from "../../../src/core/limits.ts";
import { serveDataNode } from "../../../src/datanode/serve.ts";
import { applyOptions, parseOptions } from "../../../src/frontends/buckets/bucket-options.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { type S3Options, type S3Server, serveS3 } from "../../../src/frontends/s3/serve.ts";
import { parseXml, type XmlNode } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { serveSuperNode } from "../../../src/supernode/serve.ts";
import { reducePartitions } from "../../support/few-partitions.ts";
import { LONG } from "../../support/long.ts";
import { ownMapCache } from "../../support/own-map-cache.ts";
import { whenReachable } from "../../support/patience.ts";
import { patientClient } from "../../support/patient-client.ts";
import { S3Caller, type S3Key } from "../../support/s3-caller.ts";

interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** Of an answer in XML. */
  readonly xml: XmlNode | undefined;
}

export class ServedS3 {
  /** The directory with the data of the servers. */
  readonly root: string;
  readonly client: Client;
  gateway: S3Server;
  /** Starts another gateway like the first one. */
  readonly serve: () => Promise<S3Server>;
  readonly #close: () => Promise<void>;

  private constructor(
    root: string,
    client: Client,
    gateway: S3Server,
    serve: () => Promise<S3Server>,
    close: () => Promise<void>,
  ) {
    this.root = root;
    this.client = client;
    this.gateway = gateway;
    this.serve = serve;
    this.#close = close;
  }

  /** `more`: options of the gateway. `serve`: starts the gateway of a secure cluster, with the token of its administrator. */
  static async start(
    more: Partial<S3Options> = {},
    serve?: (admin: string) => Promise<S3Server>,
    { isEncrypted = false } = {},
  ): Promise<ServedS3> {
    using _ = LONG ? undefined : reducePartitions();
    const root = mkdtempSync(join(tmpdir(), "qdfs-s3-"));
    const mapCache = ownMapCache(join(root, "map-cache"));
    const runtime = realRuntime("warn");
    const common = { host: "127.0.0.1", port: 0, httpPort: 0, runtime };
    const quorum = { n: 1, w: 1, r: 1, name: "custom" };
    const superNode = await serveSuperNode({ ...common, dataDir: join(root, "sn"), quorum, secure: serve !== undefined });
    const { admin = superNode.grpc, join: entrance = superNode.grpc } = superNode.founded ?? {};
    const addresses = [admin];
    const keyFiles = isEncrypted ? { current: join(root, "key") } : undefined;
    if (keyFiles) writeFileSync(keyFiles.current, randomBytes(32), { mode: 0o600 });
    const node = await serveDataNode({
      keyFiles,
      openFiles: loadFiles,
      ...common,
      dataDir: join(root, "dn1"),
      supernodes: [entrance],
      zone: "",
      weight: 100,
      capacityBytes: 0,
      scrubPeriodMs: SCRUB_PERIOD_MS,
    });
    const client = await patientClient({ addresses });
    const options = { host: "127.0.0.1", port: 0, addresses, region: "us-east-1", runtime, ...more };
    const start = () => whenReachable(() => serve?.(admin) ?? serveS3(options));
    return new ServedS3(root, client, await start(), start, async () => {
      await client.close();
      await node.drain();
      await superNode.drain();
      mapCache[Symbol.dispose]();
      rmSync(root, { recursive: true, force: true });
    });
  }

  /** Somebody who calls the gateway with this key, or with none. */
  as(key: S3Key | undefined): S3Caller {
    return new S3Caller(this.gateway).as(key);
  }

  /** Sends a request with the gateway's own key, and reads the answer. An example is PUT to `/photos/a?tagging`. */
  async send(method: string, path: string, body = "", headers: Readonly<Record<string, string>> = {}): Promise<Answer> {
    const answer = await this.as(this.gateway).send(method, path, { body, headers });
    const text = await answer.text();
    const xml = text.startsWith("<?xml") ? parseXml(text) : undefined;
    return { status: answer.status, headers: answer.headers, text, xml };
  }

  /** Turns the public ACLs of a bucket on, as `--public-acls honor` does. */
  async honorAcls(bucket: string): Promise<void> {
    await applyOptions(new Buckets(this.client, realRuntime("quiet")), bucket, parseOptions({ publicAcls: "honor" }), "test");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.gateway.drain();
    await this.#close();
  }
}
