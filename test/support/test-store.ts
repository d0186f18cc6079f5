/** Creates stores with real servers, and reads what their files hold. */
import { expect } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { keyOf } from "../../src/adapters/storage/data-dir.ts";
import { openedLines } from "../../src/adapters/storage/files/audit-files.ts";
import type { KeyFiles } from "../../src/adapters/storage/files/key-file.ts";
import { withReadOnly } from "../../src/adapters/storage/sqlite/read-only.ts";
import { MIB } from "../../src/core/limits.ts";
import { isShardName } from "../../src/core/wire/stripe.ts";
import { freePort } from "../../src/tools/free-port.ts";
import { runCommand } from "../../src/tools/run-command.ts";
import { partitionVariables } from "./few-partitions.ts";
import { freePorts } from "./free-ports.ts";
import { builtBinary, until } from "./harness.ts";
import { ROOT_KEY } from "./qdfs-server.ts";
import { spawnServer } from "./spawn-server.ts";

/** Every name and content has this text. */
export const SECRET = "recognisable";
/** Empty, inline, inline only from store level 6, one chunk, and several chunks. */
export const SIZES: readonly number[] = [0, 900, 200_000, 600_000, 5_000_000];

const UPLOAD_ID_DIGITS = 16;
/** This keeps the probes from filling the store. */
const PROBE_PAUSE_MS = 1_000;

const contentOf = (sizeBytes: number): Buffer => Buffer.alloc(sizeBytes, `${SECRET} ${sizeBytes} `);

export interface ServerOptions {
  readonly flags?: readonly string[];
  readonly binary?: string;
}

/** One machine's `qdfs server`, which keeps its ports from start to start. */
export class TestStore {
  readonly #home: string;
  readonly #ports: { readonly s3: number; readonly servers: number };
  directories: readonly string[];

  static async at(home: string, directories: readonly string[]): Promise<TestStore> {
    return new TestStore(home, directories, { s3: await freePort(), servers: await freePorts() });
  }

  private constructor(home: string, directories: readonly string[], ports: { s3: number; servers: number }) {
    this.#home = home;
    this.directories = directories;
    this.#ports = ports;
  }

  get endpoint(): string {
    return `http://127.0.0.1:${this.#ports.s3}`;
  }

  start({ flags = [], binary = builtBinary() }: ServerOptions = {}) {
    const { s3, servers } = this.#ports;
    const addresses = ["--address", `127.0.0.1:${s3}`, "--port", `${servers}`];
    const root = { MINIO_ROOT_USER: ROOT_KEY.accessKey, MINIO_ROOT_PASSWORD: ROOT_KEY.secretKey };
    const command = [binary, "server", ...this.directories, ...addresses, "--gateways", "1", "--bucket", "data", "--json"];
    return spawnServer([...command, ...flags], {
      env: { HOME: this.#home, MINIO_BROWSER: "off", ...root, ...partitionVariables() },
    });
  }

  /** Runs a command against the running server, which must succeed. */
  async ok(...args: string[]): Promise<string> {
    const [first, second] = this.directories;
    const address = second === undefined ? { QDFS_SUPERNODE: `127.0.0.1:${this.#ports.servers}` } : { QDFS_SERVER_DIR: first };
    const env = { HOME: this.#home, ...address };
    const { exit, stdout, stderr } = await runCommand(builtBinary(), args, { env });
    if (exit !== 0) throw new Error(`qdfs ${args.join(" ")}: exit ${exit}: ${stderr}`);
    return stdout.toString();
  }

  /** Turns on the code 2+2 with direct shards. */
  async useCode(): Promise<void> {
    await this.ok("storage", "set", "2+2", "--direct-shards", "--accept-risk", "--drop-copies-after", "0", "--until-done");
    await this.untilShardsAreDirect();
  }

  /** Puts objects until one gets shards and no copies. A gateway writes copies until it knows that all DataNodes are up. */
  async untilShardsAreDirect(): Promise<void> {
    const names = (): string[] => filesIn(this.directories).flatMap((path) => /\/chunks\/..\/(.*)/.exec(path)?.[1] ?? []);
    const isDirect = async (): Promise<boolean> => {
      const before = new Set(names().map((name) => name.slice(0, UPLOAD_ID_DIGITS)));
      const body = Buffer.alloc(MIB, `${SECRET} ${before.size} `);
      expect((await this.request(`probe-${before.size}`, { method: "PUT", body })).status).toBe(200);
      const added = names().filter((name) => !before.has(name.slice(0, UPLOAD_ID_DIGITS)));
      if (added.length === 4 && added.every(isShardName)) return true;
      await Bun.sleep(PROBE_PAUSE_MS);
      return false;
    };
    await until(isDirect, "the gateway writes shards directly");
  }

  request(name: string, init: RequestInit & { method?: "PUT" | "DELETE" } = {}): Promise<Response> {
    const keys = { accessKeyId: ROOT_KEY.accessKey, secretAccessKey: ROOT_KEY.secretKey };
    const client = new Bun.S3Client({ endpoint: this.endpoint, bucket: "data", ...keys });
    return fetch(client.presign(name, { method: init.method ?? "GET" }), { ...init, keepalive: false });
  }

  async putSome(round: string, sizes = SIZES): Promise<void> {
    for (const sizeBytes of sizes) {
      const response = await this.request(`${SECRET}-${round}-${sizeBytes}`, { method: "PUT", body: contentOf(sizeBytes) });
      expect(response.status).toBe(200);
    }
  }

  /** Each object is read three times, because a gateway uses the page cache only for repeated downloads. */
  async expectAll(round: string, sizes = SIZES): Promise<void> {
    for (const sizeBytes of [...sizes, ...sizes, ...sizes]) {
      const response = await this.request(`${SECRET}-${round}-${sizeBytes}`);
      expect([response.status, contentOf(sizeBytes).equals(await response.bytes())]).toEqual([200, true]);
    }
  }
}

export function filesIn(directories: readonly string[]): readonly string[] {
  const entries = directories.flatMap((path) => readdirSync(path, { recursive: true, withFileTypes: true }));
  return entries.flatMap((entry) => (entry.isFile() ? [join(entry.parentPath, entry.name)] : [])).sort();
}

export function filesWithSecret(directories: readonly string[]): readonly string[] {
  return filesIn(directories).filter((path) => basename(path) !== "reserve" && readFileSync(path).includes(SECRET));
}

/** A hash of the rows of each database, and of the decrypted content of each other file that gets encrypted. */
export function contentsOf(top: string, keyFiles?: KeyFiles): Record<string, string> {
  const contents: Record<string, string> = {};
  for (const path of filesIn([top])) {
    const [, server, name] = /^(.*\/(?:dn\d+|super[.\d]*))\/(.*)$/.exec(path) ?? [];
    const content = server === undefined ? undefined : contentIn(server, name, keyFiles);
    if (content !== undefined) contents[relative(top, path)] = Bun.hash(content).toString(16);
  }
  return contents;
}

function contentIn(server: string, name: string, keyFiles: KeyFiles | undefined): string | Buffer | undefined {
  if (/^(identity\.json.*|lock\.db|.*\.db-wiped|claim|place|reserve|last-seen\.json)$/.test(name)) return undefined;
  const [path, key] = [join(server, name), keyOf(server, keyFiles)];
  if (name.endsWith(".db"))
    return withReadOnly(path, key, (connection) => {
      const tables = connection.prepare("SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name").pluck().all();
      const rows = tables.map((table) => connection.prepare(`SELECT * FROM ${table}`).raw().all());
      const schema = connection.prepare("SELECT name, sql FROM sqlite_schema ORDER BY name").all();
      const settings = ["user_version", "application_id", "auto_vacuum", "page_size"].map((one) => connection.pragma(one));
      return JSON.stringify([settings, schema, rows], (_, value) =>
        value?.type === "Buffer" ? `${Bun.hash(Buffer.from(value))}` : value,
      );
    });
  const bytes = readFileSync(path);
  if (key === undefined) return bytes;
  if (dirname(name) === "audit") return openedLines(key, bytes).text;
  return key.open(name.startsWith("chunks/") ? `chunk ${basename(name)}` : name, bytes) ?? "cannot be decrypted";
}
