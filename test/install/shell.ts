/** Types commands as a user would: those of the manual, and those that show that an installation works. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { endWithThisProcess } from "../../src/tools/children.ts";
import { ROOT } from "../../src/tools/repository.ts";

const WAIT_MS = 180_000;
const PAUSE_MS_MAX = 3_000;

/** The block of a document that has this name after its language, as in "```sh clone". */
export function block(document: string, name: string): string {
  const found = new RegExp(`^\`\`\`sh ${name}\\n(.*?)^\`\`\`$`, "ms").exec(readFileSync(join(ROOT, document), "utf8"))?.[1];
  if (found === undefined) throw new Error(`${document} has no block named ${name}`);
  return found;
}

/** A process that runs in the background. */
export class RunningProcess implements AsyncDisposable {
  readonly #child: Bun.Subprocess<"ignore", "pipe", "pipe">;
  /** Its exit code, once it has ended and all its output is read. */
  readonly ended: Promise<number>;
  stdout = "";
  stderr = "";

  constructor(command: readonly string[], options: { cwd?: string; env?: Record<string, string | undefined> } = {}) {
    this.#child = Bun.spawn([...command], { ...options, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
    endWithThisProcess(this.#child);
    const read = async (name: "stdout" | "stderr") => {
      for await (const text of this.#child[name].pipeThrough(new TextDecoderStream())) this[name] += text;
    };
    this.ended = Promise.all([this.#child.exited, read("stdout"), read("stderr")]).then(([exit]) => exit);
  }

  /** Its stdout, once it has ended well. */
  async ok(): Promise<string> {
    const exit = await this.ended;
    if (exit !== 0) throw new Error(`exit ${exit}: ${this.stdout.slice(-2_000)}\n${this.stderr.slice(-3_000)}`);
    return this.stdout;
  }

  /** The ready line of a server that was started with --json. */
  async ready() {
    for (;;) {
      const line = /^\{.*"ready".*\}$/m.exec(this.stdout)?.[0];
      if (line !== undefined) return JSON.parse(line);
      if (this.#child.exitCode !== null) throw new Error(`it ended before it was ready: ${await this.ok()}`);
      await Bun.sleep(100);
    }
  }

  async stop(): Promise<number> {
    this.#child.kill("SIGTERM");
    return await this.ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}

export const bash = (commands: string) => ["bash", "-euo", "pipefail", "-c", commands];

/**
 * Tries until it works, and throws the last failure if it never does. Most attempts start programs, so the pauses grow with the
 * time that has passed.
 */
export async function eventually<Result>(attempt: () => Promise<Result>): Promise<Result> {
  const beganMs = Date.now();
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      const waitedMs = Date.now() - beganMs;
      if (waitedMs > WAIT_MS) throw error;
      await Bun.sleep(Math.min(300 + waitedMs / 4, PAUSE_MS_MAX));
    }
  }
}

/**
 * Real files of every size: a text that is stored with its head, and a program that is stored in chunks. Unlike /etc/passwd,
 * they stay the same while other tests install packages.
 */
export const REAL_FILES = ["/etc/bash.bashrc", "/bin/bash"];

export const put = (qdfs: string) => REAL_FILES.map((file) => `${qdfs} put ${file} /real${file} --wait 2m`).join("\n");
export const get = (qdfs: string) =>
  REAL_FILES.map((file) => `${qdfs} get /real${file} got --wait 2m; cmp got ${file}; rm got`).join("\n");

export interface Bucket {
  readonly url: string;
  readonly accessKey: string;
  readonly secretKey: string;
  readonly sessionToken?: string;
}

export function curl({ accessKey, secretKey, sessionToken }: Bucket): string {
  const signed = `--aws-sigv4 aws:amz:us-east-1:s3 -u '${accessKey}:${secretKey}' -H x-amz-content-sha256:UNSIGNED-PAYLOAD`;
  const token = sessionToken === undefined ? "" : ` -H x-amz-security-token:${sessionToken}`;
  return `curl -sS --fail-with-body --noproxy '*' --max-time 60 ${signed}${token}`;
}

export const putObject = (bucket: Bucket, file: string) => `${curl(bucket)} -T ${file} ${bucket.url}${file}`;
export const getObject = (bucket: Bucket, file: string) => `${curl(bucket)} ${bucket.url}${file} | cmp - ${file}`;

export const putObjects = (bucket: Bucket) => REAL_FILES.map((file) => putObject(bucket, file)).join("\n");
export const getObjects = (bucket: Bucket) => REAL_FILES.map((file) => getObject(bucket, file)).join("\n");
