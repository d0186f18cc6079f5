/** A MinIO with numbered objects, from which qdfs takes over. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { FIRST_KEY, openS3, s3ClientOf } from "../s3-client.ts";
import { eventually, type Setup } from "../store.ts";
import { WITHOUT_SCANNER } from "./minio.ts";

const PER_DIRECTORY = 1_000;

export interface Load {
  readonly driveCount: 1 | 4;
  readonly count: number;
  readonly sizeBytes: number;
}

export function keyOf(index: number): string {
  return `${Math.floor(index / PER_DIRECTORY)}/${index}`;
}

export function listDrives({ dataDir }: Setup, { driveCount }: Load): readonly string[] {
  return Array.from({ length: driveCount }, (_, index) => join(dataDir, `drive${index + 1}`));
}

export async function startSource(setup: Setup, load: Load): Promise<string> {
  const address = await freeAddress();
  new Daemon(setup, "server", ["server", "--address", address, ...listDrives(setup, load)], WITHOUT_SCANNER);
  await openS3(address);
  return address;
}

export async function fill(source: Setup, load: Load): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const client = s3ClientOf([await startSource({ ...source, cleanup }, load)]);
  await forEachConcurrently(Array(load.count).keys(), 16, async (index) => {
    await client.put(keyOf(index), randomBytes(load.sizeBytes));
  });
}

export async function requireAllObjects(address: string, { count }: Load): Promise<void> {
  const client = s3ClientOf([address]);
  await eventually(() => client.remove(FIRST_KEY));
  let page = await client.listPage({});
  let found = page.count;
  for (; page.next !== undefined; found += page.count) page = await client.listPage({ "continuation-token": page.next });
  if (found !== count) throw new Error(`the copy has ${found} of ${count} objects`);
}
