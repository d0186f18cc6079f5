/** An S3 endpoint as people run it: two gateways behind one address. They take turns with the connections. */
import { writeFileSync } from "node:fs";
import { createServer, connect as tcpConnect } from "node:net";
import { join } from "node:path";
import { S3 } from "@aws-sdk/client-s3";
import { endWithThisProcess } from "../../../../src/tools/children.ts";
import { bytesOf, makeTree, scratch, startSmallCluster } from "../../../support/harness.ts";
import { NodeFailures } from "../../../support/node-failures.ts";
import { S3Gateway } from "../../../support/s3-gateway.ts";
import { Receiver } from "../receiver.ts";

const FILES = 60;
const LARGE_BYTES = 12 * 1024 * 1024 + 5;

interface EndpointOptions {
  /** The DataNodes are killed and frozen in turn for as long as the cluster runs. */
  readonly failing?: boolean;
  /** The cluster is secure and encrypted, and clients have a key that was created with these flags. */
  readonly keyFlags?: readonly string[];
}

export class Endpoint implements AsyncDisposable {
  /** The settings that most clients read from their environment, and the URL of the receiver. */
  readonly env: Readonly<Record<string, string>>;
  /** The AWS SDK. Each request has a connection of its own, so the gateways take turns here, too. */
  readonly sdk: S3;
  /** The webhook `index`. */
  readonly receiver: Receiver;
  readonly #close: () => Promise<void>;

  private constructor(url: string, { ready }: S3Gateway, receiver: Receiver, close: () => Promise<void>) {
    this.receiver = receiver;
    this.env = {
      RECEIVER_URL: receiver.url,
      AWS_ENDPOINT_URL: url,
      AWS_ACCESS_KEY_ID: ready.accessKey,
      AWS_SECRET_ACCESS_KEY: ready.secretKey,
      AWS_REGION: ready.region,
      AWS_DEFAULT_REGION: ready.region,
      AWS_EC2_METADATA_DISABLED: "true",
    };
    this.sdk = new S3({
      endpoint: url,
      region: ready.region,
      credentials: { accessKeyId: ready.accessKey, secretAccessKey: ready.secretKey },
      forcePathStyle: true,
      maxAttempts: 10,
      requestHandler: { httpAgent: { keepAlive: false } },
    });
    this.#close = close;
  }

  /** Starts a cluster and its gateways. */
  static async start({ failing, keyFlags }: EndpointOptions): Promise<Endpoint> {
    using dir = scratch();
    const keyFile = join(dir.path, "key");
    writeFileSync(keyFile, bytesOf(32), { mode: 0o600 });
    const secure = { superFlags: ["--secure"], env: { QDFS_ENCRYPT: "true", QDFS_KEY_FILE: keyFile } };
    const cluster = await startSmallCluster(keyFlags ? secure : {});
    const create = async (flags: readonly string[]) => (await cluster.rows(["token", "create", ...flags, "--wait", "5m"]))[0];
    const key = keyFlags && (await create(["--s3", ...keyFlags]));
    const env = key ? { QDFS_SUPERNODE: (await create(["--role", "gateway"])).token } : {};
    const receiver = new Receiver();
    const start = async () => await S3Gateway.start(cluster, env, ["--webhook", `index=${receiver.url}`]);
    const [first, second] = [await start(), await start()];
    let connections = 0;
    const balancer = createServer((client) => {
      const { endpoint } = (connections++ % 2 === 0 ? first : second).ready;
      const gateway = tcpConnect(Number(new URL(endpoint).port), "127.0.0.1");
      // With `pipeline`, a slow client would lose the end of a response after which the gateway closes the connection.
      client.pipe(gateway).pipe(client);
      client.on("error", () => {}).on("close", () => gateway.destroy());
      gateway.on("error", () => client.destroy());
    });
    await new Promise<void>((resolve) => balancer.listen(0, "127.0.0.1", resolve));
    const address = balancer.address();
    if (address === null || typeof address === "string") throw new Error("the balancer has no port");
    const failures = failing ? new NodeFailures(cluster) : undefined;
    return new Endpoint(`http://127.0.0.1:${address.port}`, key ? first.as(key) : first, receiver, async () => {
      await failures?.end();
      balancer.close();
      for (const gateway of [first, second]) await gateway[Symbol.asyncDispose]();
      receiver[Symbol.dispose]();
      await cluster.stop();
    });
  }

  /** Runs a program in bash or Python, beside a directory `tree` with files of all kinds. Rejects with its output if it fails. */
  async run(program: string, env: Readonly<Record<string, string>> = {}): Promise<void> {
    using dir = scratch();
    makeTree(join(dir.path, "tree"), FILES);
    writeFileSync(join(dir.path, "tree/large"), bytesOf(LARGE_BYTES));
    const command = program.endsWith(".py") ? ["uv", "run", "--script"] : ["bash", "-euxo", "pipefail"];
    const child = Bun.spawn([...command, program], {
      cwd: dir.path,
      // A bundle of certificates is for HTTPS, and rclone does not start with one.
      env: { ...process.env, ...this.env, ...env, AWS_CA_BUNDLE: undefined },
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
    });
    endWithThisProcess(child);
    const said = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
    if ((await child.exited) !== 0) throw new Error(`exit ${child.exitCode}: ${said.join("\n").slice(-3_000)}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#close();
  }
}
