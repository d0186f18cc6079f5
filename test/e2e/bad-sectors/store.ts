/** A store of `qdfs server` with known content, which can be put back into its undamaged state. */
import { expect } from "bun:test";
import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { readIdentity } from "../../../src/adapters/storage/files/identity.ts";
import { RESERVE_FILE } from "../../../src/adapters/storage/files/reserve.ts";
import { openConnection } from "../../../src/adapters/storage/sqlite/driver.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { builtBinary, bytesOf, until } from "../../support/harness.ts";
import { ROOT_KEY } from "../../support/qdfs-server.ts";
import { S3Caller, type S3Key } from "../../support/s3-caller.ts";
import { type SpawnedServer, spawnServer } from "../../support/spawn-server.ts";

const OBJECTS = 140;
/** With such long names, the index of paths has an interior page. */
const NAME_LENGTH = 160;
const REQUESTS_AT_ONCE = 16;
const PORT_OFFSETS = [1, 2, 80, 81, 82, 100, 101, 102, 103, 181, 182, 183];

interface Version {
  readonly path: string;
  /** Empty for the current version. */
  readonly query: string;
  /** Undefined for a deleted object. */
  readonly body: Buffer | undefined;
}

async function forAll<T>(items: readonly T[], run: (item: T) => Promise<unknown>): Promise<void> {
  const queue = items.values();
  const work = async () => {
    for (const item of queue) await run(item);
  };
  await Promise.all(Array.from({ length: REQUESTS_AT_ONCE }, work));
}

/** A DataNode keeps the index of its last thousand rows in memory. This writes it to the table, as in a larger store. */
function writePathIndex(directory: string): void {
  const store = SqliteNodeStore.open(join(directory, "node.db"), readIdentity(directory).diskId, { youngMax: 2 * OBJECTS });
  for (let step = 0; step < 10; step++) store.maintain();
  store.close();
}

/** A running DataNode reuses its free pages or returns them to the file system, so it may stop without a free list. */
function freePages(directory: string): void {
  const database = openConnection(join(directory, "node.db"), {}, undefined);
  database.exec("CREATE TABLE dropped AS SELECT zeroblob(60000); DROP TABLE dropped");
  database.close();
}

export class KnownStore implements AsyncDisposable {
  readonly disks: readonly string[];
  readonly backup: readonly string[];
  readonly versions: Version[] = [];
  /** What was done and printed since the last reset, for the report of a failure. */
  transcript: string[] = [];
  readonly #root: string;
  readonly #variables: Readonly<Record<string, string>>;
  readonly #revoked: S3Key[] = [];
  #flags: string[] = [];
  #s3: S3Caller;
  #server: SpawnedServer | undefined;

  /** `variables` are for the server. */
  constructor(root: string, disks: number, variables: Readonly<Record<string, string>> = {}) {
    this.#root = root;
    this.#variables = variables;
    this.disks = Array.from({ length: disks }, (_, index) => join(root, "live", `disk${index + 1}`));
    this.backup = [join(root, "backup"), "--backup-key", join(root, "key")];
  }

  /** Fills the store, makes a backup, stops the server, and keeps a copy of its directories. */
  async create(): Promise<void> {
    const address = `127.0.0.1:${await freePort()}`;
    this.#flags = ["--address", address, "--port", String(await freePort(PORT_OFFSETS)), "--gateways", "1"];
    this.#s3 = new S3Caller({ endpoint: `http://${address}`, ...ROOT_KEY });
    for (const disk of this.disks) mkdirSync(disk, { recursive: true });
    expect(await this.start()).toBeUndefined();
    await this.#fill();
    await this.ok("backup", "--to", ...this.backup, "--init");
    await until(async () => (await this.run("doctor")).exit === 0, "the new store is healthy");
    await this.stop();
    for (const disk of this.disks) {
      writePathIndex(join(disk, "dn1"));
      freePages(join(disk, "dn1"));
    }
    cpSync(join(this.#root, "live"), join(this.#root, "undamaged"), { recursive: true });
  }

  async #fill(): Promise<void> {
    await this.#send("PUT", "/data");
    await this.#send("PUT", "/data?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    const secretKey = "the-secret-of-a-removed-user";
    writeFileSync(join(this.#root, "secret"), secretKey);
    await this.ok("user", "add", "removed", "--policy", "readwrite", "--secret-key-file", join(this.#root, "secret"));
    const [key] = await this.rows("key", "create", "--role", "writer", "--name", "revoked");
    this.#revoked.push({ accessKey: "removed", secretKey }, { accessKey: key.accessKey, secretKey: key.secretKey });
    await forAll([...Array(OBJECTS).keys()], async (number) => {
      const path = `/data/folder-${number % 7}/object-${String(number).padStart(NAME_LENGTH, "0")}`;
      // The sizes give chunks, rows with overflow pages, and small rows.
      const body = bytesOf([270_000, 40_000][number % 23] ?? 200, number);
      const { headers } = await this.#send("PUT", path, body);
      if (number % 10 > 1) return this.versions.push({ path, query: "", body });
      const newer = number % 10 === 0 ? bytesOf(300, OBJECTS + number) : undefined;
      await this.#send(newer === undefined ? "DELETE" : "PUT", path, newer);
      return this.versions.push(
        { path, query: `?versionId=${headers.get("x-amz-version-id")}`, body },
        { path, query: "", body: newer },
      );
    });
    expect(await this.workingRevokedKeys()).toHaveLength(2);
    await this.ok("user", "rm", "removed");
    await this.ok("key", "revoke", "revoked");
  }

  async #send(method: string, path: string, body?: Buffer | string): Promise<Response> {
    const headers = { "x-amz-meta-origin": path };
    const response = await this.#s3.send(method, path, { body, headers });
    expect(response.ok, `${method} ${path}: ${await response.text()}`).toBe(true);
    return response;
  }

  /**
   * Puts the undamaged files back. Without the fingerprints, a start does not check them as it checks a copy. The reserves are
   * larger than all the rest, and servers create them again.
   */
  async reset(): Promise<void> {
    await this.stop();
    this.transcript = [];
    rmSync(join(this.#root, "live"), { recursive: true });
    cpSync(join(this.#root, "undamaged"), join(this.#root, "live"), {
      recursive: true,
      filter: (path) => !["place", RESERVE_FILE].includes(basename(path)),
    });
  }

  superNodeDirectories(): string[] {
    return this.disks.flatMap((disk) => readdirSync(disk).flatMap((name) => (/^super/.test(name) ? [join(disk, name)] : [])));
  }

  /** Returns the log of a server that has refused to start. */
  async start(): Promise<string | undefined> {
    const root = { MINIO_ROOT_USER: ROOT_KEY.accessKey, MINIO_ROOT_PASSWORD: ROOT_KEY.secretKey };
    const server = spawnServer([builtBinary(), "server", ...this.disks, ...this.#flags, "--json"], {
      env: { HOME: join(this.#root, "live", "home"), MINIO_BROWSER: "off", ...root, ...this.#variables },
      onLine: (line, stream) => stream === "stderr" && this.transcript.push(`server: ${line}`),
    });
    this.#server = server;
    await until(() => Bun.peek.status(server.ready) !== "pending", "the server has started or refused to start");
    return await server.ready.then(
      () => undefined,
      () => server.log(),
    );
  }

  async stop(): Promise<void> {
    await this.#server?.[Symbol.asyncDispose]();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async run(...args: string[]) {
    const env = {
      HOME: join(this.#root, "live", "home"),
      QDFS_SERVER_DIR: this.disks.find((disk) => readdirSync(disk).includes("machine.json")),
    };
    const address = this.disks.length === 1 ? { QDFS_SUPERNODE: `127.0.0.1:${this.#flags[3]}` } : {};
    const child = Bun.spawn([builtBinary(), ...args], {
      env: { ...env, ...address },
      stdout: "pipe",
      stderr: "pipe",
      timeout: 180_000,
    });
    const [stdout, stderr, exit] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
    this.transcript.push(`$ qdfs ${args.join(" ")} (exit ${exit})\n${stdout.slice(0, 3_000)}${stderr.slice(-1_500)}`);
    return { exit, stdout, text: stdout + stderr };
  }

  async ok(...args: string[]): Promise<string> {
    const { exit, stdout, text } = await this.run(...args);
    expect(exit, text.slice(-1_500)).toBe(0);
    return stdout;
  }

  async rows(...args: string[]) {
    return Bun.JSONL.parse(await this.ok(...args, "--json"));
  }

  /** The versions that S3 does not return as they were written. The status 200 stands for wrong bytes or metadata. */
  async changed(): Promise<{ path: string; query: string; status: number }[]> {
    const changed = [];
    await forAll(this.versions, async ({ path, query, body }) => {
      const response = await this.#s3.send("GET", path + query);
      const bytes = await response.bytes().catch(() => undefined);
      const isSame = body && bytes && body.equals(bytes) && response.headers.get("x-amz-meta-origin") === path;
      if (body === undefined ? response.status !== 404 : !isSame)
        changed.push({ path, query, status: bytes ? response.status : 0 });
    });
    return changed;
  }

  async expectCompleteListing(): Promise<void> {
    const listed = (await this.rows("ls", "-r", "/data")).map(({ path, sizeBytes }) => `${path} ${sizeBytes}`);
    const current = this.versions.flatMap(({ path, query, body }) => (body && query === "" ? [`${path} ${body.length}`] : []));
    expect([...new Set(listed).symmetricDifference(new Set(current))]).toEqual([]);
  }

  async expectWritable(): Promise<void> {
    await this.#send("PUT", "/data/written-afterwards", bytesOf(270_000));
  }

  async workingRevokedKeys(): Promise<string[]> {
    const responses = await Promise.all(this.#revoked.map((key) => this.#s3.as(key).send("HEAD", "/data")));
    return this.#revoked.filter((_, index) => responses[index].ok).map(({ accessKey }) => accessKey);
  }
}
