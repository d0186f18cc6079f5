/** An S3 server in a network namespace that has only loopback. Clients join it there, because some ignore their endpoint. */
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { endWithThisProcess } from "../../../../src/tools/children.ts";
import { OWN_NAMESPACES, withAdminPath } from "../../../../src/verify/chaos/processes/own-namespaces.ts";
import { builtBinary, bytesOf, scratch, until } from "../../../support/harness.ts";
import type { InstalledClient } from "./client.ts";
import { output } from "./installing.ts";

const ADDRESS = "127.0.0.1:9000";
const LARGE_BYTES = 20 * 1024 * 1024 + 5;
const PROGRAM_MS_MAX = 600_000;
const ROOT_KEY = { accessKey: "administrator", secretKey: crypto.randomUUID() };
const USER_KEY = { accessKey: "application", secretKey: crypto.randomUUID() };
/** The restricted user may use only the buckets whose names begin like this. */
export const BUCKET_PREFIX = "sdk-";

export interface StoreOptions {
  readonly scheme: "http" | "https";
  /** The cluster is secure and has a region, and clients are a restricted user. */
  readonly isRestricted: boolean;
  /** The path of MinIO's client, which administers either server. */
  readonly mc: string;
  /** The path of MinIO's server, to run it instead of qdfs. */
  readonly minio: string | undefined;
}

export interface Outcome {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Writes an authority to ca.pem, and the server's certificate to certs/. Some clients refuse a self-signed certificate. */
async function makeCertificates(cwd: string): Promise<void> {
  const request = (flags: string) => output(`openssl req -x509 -newkey rsa:2048 -nodes -days 2 ${flags}`.split(" "), { cwd });
  await request("-subj /CN=authority -keyout ca.key -out ca.pem -addext keyUsage=keyCertSign");
  const extensions = "-addext subjectAltName=IP:127.0.0.1,DNS:localhost -addext basicConstraints=CA:FALSE";
  await request(`-subj /CN=127.0.0.1 -CA ca.pem -CAkey ca.key -keyout certs/private.key -out certs/public.crt ${extensions}`);
}

export class IsolatedStore implements AsyncDisposable {
  readonly #dir = scratch();
  readonly #options: StoreOptions;
  readonly #region: string;
  #server: Bun.Subprocess | undefined;

  constructor(options: StoreOptions) {
    this.#options = options;
    this.#region = options.isRestricted ? "eu-central-1" : "us-east-1";
  }

  async start(): Promise<void> {
    const { scheme, isRestricted, minio } = this.#options;
    const cwd = this.#dir.path;
    writeFileSync(join(cwd, "large"), bytesOf(LARGE_BYTES));
    writeFileSync(join(cwd, "log"), "");
    mkdirSync(join(cwd, "certs"));
    if (scheme === "https") await makeCertificates(cwd);
    // Amazon's C runtime trusts only the system's certificates. The mount is visible only inside the namespace.
    const trust = scheme === "https" ? "mount --bind ca.pem /etc/ssl/certs/ca-certificates.crt" : "true";
    const script = `exec >log 2>&1; ip link set lo up && ${trust} && exec "$@"`;
    const program = minio ? [minio, "server"] : [builtBinary(), "server", ...(isRestricted ? ["--secure"] : [])];
    const command = [...program, "--address", ADDRESS, "--certs-dir", "certs", join(cwd, "store")];
    const env = withAdminPath({
      PATH: process.env.PATH,
      HOME: cwd,
      MINIO_ROOT_USER: ROOT_KEY.accessKey,
      MINIO_ROOT_PASSWORD: ROOT_KEY.secretKey,
      MINIO_BROWSER: "off",
      MINIO_UPDATE: "off",
      ...(isRestricted && { MINIO_SITE_REGION: this.#region }),
    });
    const server = Bun.spawn(["unshare", ...OWN_NAMESPACES, "sh", "-c", script, "sh", ...command], { cwd, env, stdin: "ignore" });
    endWithThisProcess(server);
    this.#server = server;
    await until(async () => {
      if (server.exitCode !== null) throw new Error(`the server did not start: ${this.log}`);
      // Output proves that the namespaces exist. Before that, a client would join the machine's own network.
      return this.log !== "" && (await this.#mc(["ls", "root"])).exitCode === 0;
    }, "the server answers");
    if (isRestricted) await this.#addUser();
  }

  get log(): string {
    return readFileSync(join(this.#dir.path, "log"), "utf8");
  }

  /** Runs `mc`, for which the server is `root`, and returns its output. Rejects if it fails. */
  async administer(...args: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.#mc(args);
    if (exitCode !== 0) throw new Error(`mc ${args.join(" ")} failed: ${stdout}${stderr}`);
    return stdout;
  }

  /** Runs a client's program with the environment that client.ts describes. */
  async run({ command, env }: Pick<InstalledClient, "command" | "env">, bucket: string): Promise<Outcome> {
    const { accessKey, secretKey } = this.#options.isRestricted ? USER_KEY : ROOT_KEY;
    return await this.#enter(command, {
      S3_ENDPOINT: `${this.#options.scheme}://${ADDRESS}`,
      S3_ACCESS_KEY: accessKey,
      S3_SECRET_KEY: secretKey,
      S3_REGION: this.#region,
      S3_BUCKET: bucket,
      S3_LARGE_FILE: join(this.#dir.path, "large"),
      AWS_ACCESS_KEY_ID: accessKey,
      AWS_SECRET_ACCESS_KEY: secretKey,
      AWS_REGION: this.#region,
      AWS_EC2_METADATA_DISABLED: "true",
      ...env,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server?.kill("SIGTERM");
    await this.#server?.exited;
    this.#dir[Symbol.dispose]();
  }

  async #addUser(): Promise<void> {
    const policyFile = join(this.#dir.path, "policy.json");
    const statement = { Effect: "Allow", Action: ["s3:*"], Resource: [`arn:aws:s3:::${BUCKET_PREFIX}*`] };
    writeFileSync(policyFile, JSON.stringify({ Version: "2012-10-17", Statement: [statement] }));
    await this.administer("admin", "policy", "create", "root", "own-buckets", policyFile);
    await this.administer("admin", "user", "add", "root", USER_KEY.accessKey, USER_KEY.secretKey);
    await this.administer("admin", "policy", "attach", "root", "own-buckets", "--user", USER_KEY.accessKey);
    await until(async () => (await this.#mc(["mb", `user/${BUCKET_PREFIX}first`])).exitCode === 0, "the user's policy applies");
    if ((await this.#mc(["mb", "user/forbidden"])).exitCode === 0) throw new Error("the user is not restricted");
  }

  async #mc(args: readonly string[]): Promise<Outcome> {
    const url = ({ accessKey, secretKey }: typeof ROOT_KEY) => `${this.#options.scheme}://${accessKey}:${secretKey}@${ADDRESS}`;
    return await this.#enter([this.#options.mc, ...args], { MC_HOST_root: url(ROOT_KEY), MC_HOST_user: url(USER_KEY) });
  }

  async #enter(command: readonly string[], variables: Readonly<Record<string, string>>): Promise<Outcome> {
    const home = mkdtempSync(join(this.#dir.path, "home-"));
    const ca = join(this.#dir.path, "ca.pem");
    const trust = this.#options.scheme === "https" && {
      S3_CA_FILE: ca,
      SSL_CERT_FILE: ca,
      AWS_CA_BUNDLE: ca,
      REQUESTS_CA_BUNDLE: ca,
      NODE_EXTRA_CA_CERTS: ca,
    };
    const user = process.getuid?.() === 0 ? [] : ["--user", "--preserve-credentials"];
    const enter = ["nsenter", `--target=${this.#server?.pid}`, "--net", "--mount", ...user, "env", `--chdir=${home}`];
    const child = Bun.spawn([...enter, ...command], {
      env: { PATH: process.env.PATH, HOME: home, LANG: "C.UTF-8", ...trust, ...variables },
      stdio: ["ignore", "pipe", "pipe"],
      timeout: PROGRAM_MS_MAX,
    });
    endWithThisProcess(child);
    const [stdout, stderr] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
    return { exitCode: await child.exited, stdout, stderr };
  }
}
