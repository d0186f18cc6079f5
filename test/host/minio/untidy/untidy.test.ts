/**
 * Sends seeded sequences of untidy requests to a real MinIO. In the middle, qdfs takes over a copy of its volume, and both
 * servers get the rest. Their replies and their objects must be the same, except for what differences.ts permits.
 *
 * QDFS_MINIO_SEEDS=FIRST-LAST runs other seeds, and QDFS_DEBUG=1 prints every step.
 */
import { expect, test } from "bun:test";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import { forEachConcurrently } from "../../../../src/core/base/concurrency/parallel.ts";
import { sealBody } from "../../../../src/frontends/s3/admin/sealed-body.ts";
import { ROOT } from "../../../../src/tools/repository.ts";
import type { Facts } from "../../../frontends/s3/minio/peer.ts";
import { startMinio } from "../../../frontends/s3/minio/server.ts";
import { LONG } from "../../../support/long.ts";
import { launch, ROOT_KEY } from "../../../support/qdfs-server.ts";
import { S3Caller } from "../../../support/s3-caller.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import type { Access } from "../requests.ts";
import { ACTIONS, WRITES } from "./actions.ts";
import { PERMITTED } from "./differences.ts";
import { perform, reset, Sequence, type Step, sizesIn, stateOf, USER, USER_POLICY } from "./sequence.ts";

const [FIRST_SEED, LAST_SEED = FIRST_SEED] = (process.env.QDFS_MINIO_SEEDS ?? "1-3").split("-").map(Number);
const STEPS_BEFORE_MOVE = 300;
const newDir = temporaryDirs();

const rowsOf = (entries: typeof PERMITTED): string[] => [...new Set(entries.map(({ row }) => row))].sort();
const differingIn = (ours: Facts, theirs: Facts): string[] =>
  [...new Set([...ours.keys(), ...theirs.keys()])].filter((name) => ours.get(name) !== theirs.get(name));

class Comparison {
  /** Each difference, in the form that differences.ts describes, with the place where it was seen. */
  readonly differences = new Map<string, string>();
  /** The actions with the outcomes that they have had on both servers. */
  readonly agreed = new Set<string>();
  readonly #servers: readonly Access[];

  constructor(qdfs: Access, minio: Access) {
    this.#servers = [qdfs, minio];
  }

  async run(sequence: Sequence): Promise<void> {
    await this.#compareBucket("after the move", sequence.bucket);
    for (const step of sequence.steps()) await this.#step(step);
    await this.#compareBucket("at the end", sequence.bucket);
  }

  async #step(step: Step): Promise<void> {
    const { caller, action, habit, subject } = step;
    const { bucket, key } = subject;
    const [what, where] = [
      `${caller} ${await this.#actionOf(step)} [${habit.name}]`,
      `${bucket}/${key}, source ${subject.source}`,
    ];
    const replies = await this.#onBoth((server) => perform(server, step));
    if (process.env.QDFS_DEBUG) console.log(what, where, ...replies);
    const outcomes = replies.map((facts) => facts.get("outcome"));
    const [isDone, isDoneThere] = outcomes.map((outcome) => Number.parseInt(outcome, 10) < 400);
    const isFault = !/^(?:[234]|501)/.test(outcomes[0]);
    if (isDone || isDoneThere || isFault) this.#note(`${what} replies`, where, replies);
    if (outcomes[0] === outcomes[1]) this.agreed.add(`${action} ${isDone ? "done" : outcomes[0].slice(0, 3)}`);
    if (!(action in WRITES)) return;
    const [ours, theirs] = await this.#onBoth((server) => sizesIn(server, bucket));
    const renamed = [habit.rename?.(subject).key].filter((name) => ours.has(name));
    // If only one server has made the change, the replies already show the difference.
    const label = isDone === isDoneThere ? what : undefined;
    for (const name of new Set([key, ...renamed, ...differingIn(ours, theirs)]))
      await this.#compareObject(label, bucket, name, [ours, theirs]);
  }

  /** The rights that a copy needs depend on whether its source has tags. */
  async #actionOf({ action, subject: { bucket, source } }: Step): Promise<string> {
    const hasTags = action === "copy" && (await stateOf(this.#servers[1], bucket, source)).get("tags") !== "";
    return hasTags ? "copyWithTags" : action;
  }

  async #compareBucket(what: string, bucket: string): Promise<void> {
    const listings = await this.#onBoth((server) => sizesIn(server, bucket));
    for (const key of new Set(listings.flatMap((sizes) => [...sizes.keys()])))
      await this.#compareObject(what, bucket, key, listings);
  }

  async #compareObject(what: string | undefined, bucket: string, key: string, listings: readonly Facts[]): Promise<void> {
    const states = await this.#onBoth((server) => stateOf(server, bucket, key));
    const [ours, theirs] = states.map((state, at) => state.set("listed size", listings[at].get(key)));
    if (what !== undefined) this.#note(`${what} stores`, `${bucket}/${key}`, states);
    if (differingIn(ours, theirs).length > 0) await this.#onBoth((server) => reset(server, bucket, key));
  }

  #note(what: string, where: string, [ours, theirs]: readonly Facts[]): void {
    const names = differingIn(ours, theirs);
    for (const name of names.includes("outcome") ? ["outcome"] : names)
      this.differences.set(`${what} ${name}: ${ours.get(name) ?? "none"} | ${theirs.get(name) ?? "none"}`, where);
  }

  #onBoth<T>(work: (server: Access) => Promise<T>): Promise<T[]> {
    return Promise.all(this.#servers.map(work));
  }
}

async function addUser(root: Access): Promise<void> {
  const account = Buffer.from(JSON.stringify({ secretKey: USER.secretKey, status: "enabled" }));
  const calls = {
    [`add-user?accessKey=${USER.accessKey}`]: await sealBody(account, root.secretKey, seededRandom(1)),
    "add-canned-policy?name=application": JSON.stringify(USER_POLICY),
    [`set-user-or-group-policy?policyName=application&userOrGroup=${USER.accessKey}&isGroup=false`]: "",
  };
  for (const [call, body] of Object.entries(calls)) {
    const options = { headers: { "content-type": "application/octet-stream" }, body, signsBody: true };
    expect((await new S3Caller(root).send("PUT", `/minio/admin/v3/${call}`, options)).status, call).toBe(200);
  }
}

async function runBeforeMove(directory: string, sequences: readonly Sequence[]): Promise<void> {
  await using minio = await startMinio(directory, ROOT_KEY);
  await addUser(minio);
  await forEachConcurrently(sequences, 6, async (sequence) => {
    await sequence.createBucket(minio);
    for (const step of sequence.steps().slice(0, STEPS_BEFORE_MOVE)) await perform(minio, step);
  });
}

test("every permitted difference is a row of the manual", () => {
  const page = readFileSync(join(ROOT, "docs/reference/s3-compatibility.md"), "utf8");
  expect(rowsOf(PERMITTED).filter((row) => !page.includes(`\n| ${row}`))).toEqual([]);
});

test.if(LONG)(
  "after a take-over, untidy requests have the same effect as on MinIO, except for the listed differences",
  async () => {
    const [directory, copy] = [newDir(), newDir()];
    const sequences = Array.from({ length: LAST_SEED - FIRST_SEED + 1 }, (_, at) => new Sequence(FIRST_SEED + at));
    await runBeforeMove(directory, sequences);
    cpSync(join(directory, "drive"), copy, { recursive: true });
    await using qdfs = await launch(copy);
    await using minio = await startMinio(directory, ROOT_KEY);
    await qdfs.ready;
    const comparison = new Comparison(qdfs, minio);
    await forEachConcurrently(sequences, 6, (sequence) => comparison.run(sequence));

    const found = [...comparison.differences];
    const unlisted = found.filter(([text]) => !PERMITTED.some(({ difference }) => difference.test(text)));
    const report = unlisted.map(([text, where]) => `${text}    (${where})`).join("\n");
    if (report !== "")
      throw new Error(`These differences (qdfs | MinIO) are not listed. QDFS_MINIO_SEEDS replays a seed.\n${report}`);
    if (process.env.QDFS_MINIO_SEEDS !== undefined) return;
    const seen = PERMITTED.filter(({ difference }) => found.some(([text]) => difference.test(text)));
    expect(rowsOf(seen), "no row is outdated").toEqual(rowsOf(PERMITTED));
    const wanted = Object.keys(ACTIONS).flatMap((action) => [`${action} done`, `${action} 403`]);
    expect(
      wanted.filter((outcome) => !comparison.agreed.has(outcome)),
      "outcomes that were never compared",
    ).toEqual([]);
  },
);
