/**
 * Sends the same random requests to qdfs and to MinIO, and compares status, error code, headers, bodies and order. Every
 * difference must be on the list in differences.ts.
 *
 * QDFS_MINIO_SEEDS=FIRST-LAST runs other seeds, and QDFS_BIN another executable.
 */
import { expect, test } from "bun:test";
import { forEachConcurrently } from "../../../../src/core/base/concurrency/parallel.ts";
import { LONG } from "../../../support/long.ts";
import { KNOWN } from "./differences.ts";
import { type Access, type Facts, Peer, type Step } from "./peer.ts";
import { Requests } from "./requests.ts";
import { startMinio } from "./server.ts";

const [FIRST_SEED, LAST_SEED = FIRST_SEED] = (process.env.QDFS_MINIO_SEEDS ?? "1-24").split("-").map(Number);
const ROUNDS = 60;

/** One server has carried out a change that the other has refused, so the rest of the sequence would compare nothing. */
class Diverged extends Error {}

class Comparison {
  /** An example of each kind of difference that is not on the list. */
  readonly unknown = new Map<string, string>();
  /** The operations that have succeeded on both servers. */
  readonly succeeded = new Set<string>();
  requests = 0;

  async run(seed: number, qdfs: Access, minio: Access): Promise<void> {
    const bucket = `seed-${seed}`;
    const peers = [new Peer(qdfs, bucket), new Peer(minio, bucket)];
    let versioning = "Off";
    const send = async (step: Step): Promise<Facts> => {
      const [ours, theirs] = await Promise.all(peers.map((peer) => peer.send(step)));
      if (ours.get("IsTruncated") === "false" && theirs.get("IsTruncated") === "true" && step.operation.startsWith("ListObject"))
        theirs.set("entries on the next page", String(await peers[1].entriesAfter(step)));
      if (process.env.QDFS_DEBUG) console.log(describe(step), ours, theirs);
      versioning = ours.get("Status") ?? versioning;
      return this.#compare(`seed ${seed}, versioning ${versioning}: ${describe(step)}`, step, ours, theirs);
    };
    await new Requests(seed, bucket, send).run(ROUNDS).catch((error) => {
      if (!(error instanceof Diverged)) throw error;
    });
  }

  #compare(request: string, { operation, method }: Step, ours: Facts, theirs: Facts): Facts {
    this.requests += 1;
    const [isDone, isDoneThere] = [ours, theirs].map((facts) => facts.get("outcome").startsWith("2"));
    if (isDone && isDoneThere) this.succeeded.add(operation);
    const names = ours.get("outcome") === theirs.get("outcome") ? new Set([...ours.keys(), ...theirs.keys()]) : ["outcome"];
    const agreed: Facts = new Map([["outcome", ours.get("outcome")]]);
    for (const name of names) {
      const [qdfs = "none", minio = "none"] = [ours.get(name), theirs.get(name)];
      if (qdfs === minio) {
        agreed.set(name, qdfs);
        continue;
      }
      const kind = `${operation} ${name.replace(/\[\d+\]/g, "")}`;
      const difference = `${kind}: ${qdfs} | ${minio}`;
      const known = KNOWN.find((one) => one.difference.test(difference) && (one.when?.(request, ours, theirs) ?? true));
      const shape = name === "outcome" ? difference : `${kind} ${ours.has(name)} ${theirs.has(name)}`;
      if (known === undefined && !this.unknown.has(shape)) this.unknown.set(shape, `${difference}\n    ${request}`);
      if (known?.diverges) throw new Diverged();
    }
    if (isDone !== isDoneThere && method !== "GET" && method !== "HEAD") throw new Diverged();
    return agreed;
  }
}

function describe({ operation, key = "", query = {}, headers = {}, body }: Step): string {
  const content = typeof body === "string" ? body.replace(/^.*\n| xmlns="[^"]*"/g, "") : body && `${body.length} bytes`;
  return `${operation} "${key}" ${JSON.stringify({ ...query, ...headers })} ${content ?? ""}`;
}

test.if(LONG)("qdfs answers random requests as MinIO does, except for the listed differences", async () => {
  // The harness builds the executable when it is imported.
  const { scratch, startCluster } = await import("../../../support/harness.ts");
  const { S3Gateway } = await import("../../../support/s3-gateway.ts");
  using directory = scratch();
  await using minio = await startMinio(directory.path);
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  await using gateway = await S3Gateway.start(cluster);
  const comparison = new Comparison();
  const seeds = Array.from({ length: LAST_SEED - FIRST_SEED + 1 }, (_, at) => FIRST_SEED + at);
  await forEachConcurrently(seeds, 8, (seed) => comparison.run(seed, gateway.ready, minio));
  console.log(`${comparison.requests} requests in ${seeds.length} sequences, ${comparison.unknown.size} unlisted differences`);

  const replay = "QDFS_LONG=1 QDFS_DEBUG=1 QDFS_MINIO_SEEDS=SEED bun test --timeout 600000 test/frontends/s3/minio";
  const unknown = [...comparison.unknown.values()].sort().join("\n");
  if (unknown !== "") throw new Error(`These differences (qdfs | MinIO) are not listed. To replay one: ${replay}\n${unknown}`);
  if (process.env.QDFS_MINIO_SEEDS !== undefined) return;
  expect(comparison.succeeded.size, "every operation of requests.ts has succeeded").toBe(23);
  expect(comparison.requests, "most sequences run to their end").toBeGreaterThan(seeds.length * ROUNDS * 0.7);
});
