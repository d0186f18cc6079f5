/** An S3 client that keeps its own record of what the cluster has acknowledged, and compares the cluster with it. */
import { expect } from "bun:test";
import { createHash } from "node:crypto";
import { MIB } from "../../../src/core/limits.ts";
import { bytesOf } from "../../support/harness.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import type { Host, Site } from "./site.ts";

const REQUEST_MS = 60_000;
/** As many attempts as the AWS SDKs make by default. */
const ATTEMPTS = 3;
const LOCKED_OBJECTS = 18;
/** Large enough for direct shards, and small enough to fill the disks evenly. */
const LARGE_BYTES = 2 * MIB;
export const EXPIRY = `<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter><Prefix></Prefix></Filter>
  <Expiration><Days>90</Days></Expiration></Rule></LifecycleConfiguration>`;
const PUBLIC_READ = JSON.stringify({
  Version: "2012-10-17",
  Statement: [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::locked/0" }],
});

interface Stored {
  readonly hash: bigint | number;
  readonly sentAtMs: number;
  readonly acknowledgedAtMs: number;
}

export class CheckingClient {
  readonly #stored = new Map<string, Stored>();
  readonly #deleted = new Set<string>();
  /** The paths of versions under a compliance lock. */
  readonly #locked: string[] = [];
  readonly #read = new Set<string>();
  #count = 0;
  #checks = 0;

  constructor(readonly site: Site) {}

  /** Creates a bucket whose objects expire after 90 days, and one with a policy and with objects that are locked for 30 days. */
  async setUp(host: Host): Promise<void> {
    await this.#ok(host, "PUT", "/data");
    await this.#ok(host, "PUT", "/data?lifecycle", { body: EXPIRY });
    await this.#ok(host, "PUT", "/locked", { headers: { "x-amz-bucket-object-lock-enabled": "true" } });
    await this.#ok(host, "PUT", "/locked?policy", { body: PUBLIC_READ });
    const headers = {
      "x-amz-object-lock-mode": "COMPLIANCE",
      "x-amz-object-lock-retain-until-date": new Date(Date.now() + 30 * 86_400_000).toISOString(),
    };
    for (let number = 0; number < LOCKED_OBJECTS; number += 1) {
      const answer = await this.#ok(host, "PUT", `/locked/${number}`, { body: "locked", headers });
      this.#locked.push(`/locked/${number}?versionId=${answer.headers.get("x-amz-version-id")}`);
    }
  }

  async put(host: Host, sizeBytes = LARGE_BYTES): Promise<string> {
    const number = ++this.#count;
    const [path, body, sentAtMs] = [`/data/${number}`, bytesOf(sizeBytes, number), Date.now()];
    await this.#ok(host, "PUT", path, { body });
    this.#stored.set(path, { hash: Bun.hash(body), sentAtMs, acknowledgedAtMs: Date.now() });
    return path;
  }

  /** Puts and deletes through these machines while `work` runs. Returns the errors of those requests. */
  async writeDuring(hosts: readonly Host[], work: () => Promise<void>): Promise<string[]> {
    const errors: string[] = [];
    let isOver = false;
    const writing = (async () => {
      for (let turn = 0; !isOver; turn += 1) {
        await this.#write(hosts[turn % hosts.length], turn).catch((error) => errors.push(error.message));
        await Bun.sleep(1_000);
      }
    })();
    try {
      await work();
    } finally {
      isOver = true;
      await writing;
    }
    return errors;
  }

  /** Tries to delete each locked version. */
  async checkLocks(host: Host): Promise<void> {
    for (const path of this.#locked) {
      expect([path, (await this.request(host, "DELETE", path)).status]).toEqual([path, 403]);
      await this.#ok(host, "GET", path);
    }
  }

  /**
   * Checks the listing, the deletions, the locks and the policy, and the bytes and times of all new objects. Of those that were
   * read before, it reads one in `every`. No object is written twice, so a last check with 1 finds whatever was lost.
   */
  async check(host: Host, every = 10): Promise<void> {
    let turn = ++this.#checks;
    // Writes may go on meanwhile, and the listing need not show those.
    const [stored, deleted] = [[...this.#stored], [...this.#deleted]];
    const listed = await this.#list(host);
    for (const [path, { hash, sentAtMs, acknowledgedAtMs }] of stored) {
      if (turn++ % every !== 0 && this.#read.has(path) && listed.has(path)) continue;
      this.#read.add(path);
      const { body, headers } = await this.#ok(host, "GET", path);
      const atMs = Date.parse(headers.get("last-modified"));
      const isTimely = atMs > sentAtMs - 60_000 && atMs < acknowledgedAtMs + 60_000;
      const found = { path, hash: Bun.hash(body), isTimely, isListed: listed.has(path) };
      expect(found).toEqual({ path, hash, isTimely: true, isListed: true });
    }
    for (const path of deleted)
      expect([path, (await this.request(host, "GET", path)).status, listed.has(path)]).toEqual([path, 404, false]);
    await this.checkLocks(host);
    expect(await (await fetch(`${host.machine.s3}/locked/0`, { keepalive: false })).text()).toBe("locked");
  }

  /** Sends a signed request, and repeats it after a server error. The status is 0 if nothing answered. */
  async request({ machine }: Host, method: string, path: string, { body, headers = {}, key = this.site.rootKey } = {}) {
    const md5 = body === undefined ? {} : { "content-md5": createHash("md5").update(body).digest("base64") };
    const unsigned = { ...headers, ...md5, "content-type": "text/plain" };
    const signed = new S3Caller({ endpoint: machine.s3 }).as(key).sign(method, path, { headers: unsigned });
    for (let attempt = 1; ; attempt += 1) {
      const answer = await fetch(machine.s3 + path, { method, body, headers: signed, signal: AbortSignal.timeout(REQUEST_MS) })
        .then(async (got) => ({ status: got.status, headers: got.headers, body: Buffer.from(await got.arrayBuffer()) }))
        .catch((error) => ({ status: 0, headers: new Headers(), body: Buffer.from(error.message) }));
      if ((answer.status > 0 && answer.status < 500) || attempt === ATTEMPTS) return answer;
      await Bun.sleep(500 * attempt);
    }
  }

  async #ok(host: Host, method: string, path: string, options = {}) {
    const answer = await this.request(host, method, path, options);
    if (answer.status === 200 || answer.status === 204) return answer;
    throw new Error(`${method} ${path} through ${host.machine.name}: ${answer.status} ${answer.body}`);
  }

  async #write(host: Host, turn: number): Promise<void> {
    const path = await this.put(host, turn % 5 === 0 ? 70_000 : 900);
    if (turn % 7 !== 3) return;
    // If the deletion fails, its outcome is unknown, and the object is in neither record.
    this.#stored.delete(path);
    await this.#ok(host, "DELETE", path);
    this.#deleted.add(path);
  }

  async #list(host: Host): Promise<Set<string>> {
    const keys: string[] = [];
    for (let isTruncated = true; isTruncated;) {
      const page = (await this.#ok(host, "GET", `/data?marker=${keys.at(-1) ?? "0"}`)).body.toString();
      keys.push(...[...page.matchAll(/<Key>(.*?)</g)].map(([, key]) => key));
      isTruncated = page.includes("<IsTruncated>true");
    }
    return new Set(keys.map((key) => `/data/${key}`));
  }
}
