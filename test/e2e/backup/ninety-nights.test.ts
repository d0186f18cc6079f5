/** Three months of backups to MinIO, with writers during every run. QDFS_FUZZ_SEED selects other writes. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { ok, versionsIn } from "../../host/minio/answers.ts";
import type { Access } from "../../host/minio/requests.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { BEFORE_READING, openBusySite } from "./busy-site.ts";

const SEED = Number(process.env.QDFS_FUZZ_SEED ?? 1);
const NIGHTS = 90;
/** A night lasts at least this long, so a period of 30 nights makes generations expire on any machine. */
const NIGHT_MS = 1_000;
const KEEP_MS = 30 * NIGHT_MS;
/** The last seven generations always stay, so some of each machine are checked. */
const NIGHT_OF_LOSS = 87;
const INTERRUPTIONS = [/^PUT \S*\/packs\//, /^PUT \S*\/lists\//, /^PUT \S*\/generations\//];
const BUCKETS = ["plain", "kept", "versioned"];
const KEYS = 40;
const newDir = temporaryDirs();

/** The hash of each object's content, by `BUCKET/KEY`. */
type State = Record<string, string>;

class Writers {
  state: State = {};
  readonly #draws = new Map<string, number>();

  #draw(bucket: string, count: number): number {
    this.#draws.set(bucket, (this.#draws.get(bucket) ?? 0) + 1);
    return Number(Bun.hash.wyhash(`${SEED} ${bucket} ${this.#draws.get(bucket)}`) % BigInt(count));
  }

  /** One writer for each bucket makes `count` changes. */
  async write(store: Access, count: number): Promise<void> {
    const inBucket = async (bucket: string) => {
      for (let done = 0; done < count; done++) await this.#change(store, bucket);
    };
    await Promise.all(BUCKETS.map(inBucket));
  }

  async put(store: Access, name: string, sizeBytes: number): Promise<void> {
    const body = randomBytes(sizeBytes);
    await ok(store, "PUT", name, { body });
    this.state[name] = Bun.SHA256.hash(body, "hex");
  }

  /** Writes, deletes or renames an object. */
  async #change(store: Access, bucket: string): Promise<void> {
    const [name, other] = [`${bucket}/${this.#draw(bucket, KEYS)}`, `${bucket}/${this.#draw(bucket, KEYS)}`];
    if (!(name in this.state) || this.#draw(bucket, 2) === 0) return await this.put(store, name, 2 ** this.#draw(bucket, 19));
    if (!(other in this.state)) {
      await ok(store, "PUT", other, { headers: { "x-amz-copy-source": name } });
      this.state[other] = this.state[name];
    }
    await ok(store, "DELETE", name);
    delete this.state[name];
  }
}

async function stateOf(store: Access, suffix = ""): Promise<State> {
  const state: State = {};
  for (const bucket of BUCKETS)
    for (const { kind, IsLatest, Key } of await versionsIn(store, bucket + suffix))
      if (kind === "Version" && IsLatest === "true")
        state[`${bucket}/${Key}`] = Bun.SHA256.hash((await ok(store, "GET", `${bucket}${suffix}/${Key}`)).bytes, "hex");
  return state;
}

test.if(LONG)(`after 90 busy nights, each generation is the store at its start (QDFS_FUZZ_SEED=${SEED})`, async () => {
  await using site = await openBusySite(newDir);
  const { target, hold } = site;
  let machine = await site.newMachine();
  for (const bucket of BUCKETS) await ok(machine, "PUT", bucket);
  const body = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
  await ok(machine, "PUT", "versioned", { query: "versioning", body });
  await machine.qdfs("bucket", "set", "kept", "--keep", "30d");
  const writers = new Writers();
  await writers.write(machine, 2 * KEYS);
  await writers.put(machine, "plain/large", 9 * 2 ** 20);

  const nights: { beganAtMs: number; state: State }[] = [];
  const finished = [];
  for (let night = 1; night <= NIGHTS; night++) {
    const morning = Bun.sleep(NIGHT_MS);
    const args = ["backup", "--to", target];
    if (night === 1) args.push("--init", "--keep", `${KEEP_MS}ms`);
    if (night === NIGHT_OF_LOSS) {
      await machine.kill();
      machine = await site.newMachine();
      await machine.qdfs("restore-backup", "--from", target);
      writers.state = await stateOf(machine);
      expect(writers.state).toEqual(nights.at(-1).state);
      args.push("--adopt");
    }
    await writers.put(machine, "plain/daily", 1_000);
    nights.push({ beganAtMs: Date.now(), state: { ...writers.state } });
    // Some changes precede all reads of the run, and the others race with them.
    const writing = hold(BEFORE_READING, () => writers.write(machine, 2)).then(() => writers.write(machine, 3));
    if (night % 11 === 0) {
      const run = machine.start(...args);
      const killing = hold(INTERRUPTIONS[night % INTERRUPTIONS.length], async () => run.kill("SIGKILL"));
      await run.exited;
      expect(run.signalCode, await run.stderr.text()).toBe("SIGKILL");
      await killing;
    } else finished.push((await machine.rows(...args)).at(-1));
    await Promise.all([writing, morning]);
  }

  expect(finished.flatMap(({ inexact }) => inexact)).toEqual([]);
  const kept = await machine.rows("backup", "--list", target);
  const due = finished.filter(({ finishedAtMs }) => finishedAtMs > finished.at(-1).finishedAtMs - KEEP_MS);
  expect(kept.map(({ name }) => name)).toEqual(expect.arrayContaining(due.map(({ name }) => name)));
  expect(kept.length).toBeWithin(7, NIGHTS / 2);
  expect(new Set(kept.map(({ clusterId }) => clusterId)).size).toBe(2);
  await machine.qdfs("backup", "--verify", target);
  for (const { generation, startedAtMs } of kept) {
    const from = ["--from", target, "--generation", String(generation)];
    for (const bucket of BUCKETS)
      await machine.qdfs("restore-backup", ...from, `/${bucket}`, "--into", `/${bucket}-${generation}`);
    const { state } = nights.findLast(({ beganAtMs }) => beganAtMs <= startedAtMs);
    expect(await stateOf(machine, `-${generation}`), `generation ${generation}`).toEqual(state);
  }
});
