/** `qdfs encrypt` loses power at many moments. No server starts on the result, and a second run finishes it without a loss. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { closeSync, cpSync, fsyncSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { CLAIM_FILE } from "../../src/adapters/storage/claims/claim-file.ts";
import { readStoredIdentity } from "../../src/adapters/storage/files/identity.ts";
import type { KeyFiles } from "../../src/adapters/storage/files/key-file.ts";
import { messageOf } from "../../src/core/base/errors.ts";
import { isShardName } from "../../src/core/wire/stripe.ts";
import { inspectDirectory } from "../../src/host/supervisor/machines/directories.ts";
import { hasSealedRecord } from "../../src/host/supervisor/machines/machine-record.ts";
import { StoreConversion } from "../../src/host/supervisor/store-conversion.ts";
import { LONG } from "../support/long.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";
import { contentsOf, filesIn, filesWithSecret, TestStore } from "../support/test-store.ts";
import { canLosePower, PowerDisks } from "./power-disks.ts";

const SEEDS = LONG ? [1, 2, 3] : [1];
const SIZES = [900, 300_000, 400_000, 500_000];

const temporary = temporaryDirs();

interface Original {
  readonly top: string;
  readonly names: readonly string[];
  readonly keyFiles: KeyFiles;
  readonly store: TestStore;
}

async function makeStore(disks: number): Promise<Original> {
  const [home, top] = [temporary(), temporary()];
  const names = Array.from({ length: disks }, (_, at) => `d${at + 1}`);
  const keyFiles = { current: join(home, "key") };
  writeFileSync(keyFiles.current, randomBytes(32));
  const store = await TestStore.at(
    home,
    names.map((name) => join(top, name)),
  );
  {
    await using server = store.start();
    await server.ready;
    if (disks > 1) await store.useCode();
    await store.putSome("old", SIZES);
  }
  expect(filesIn([top]).some((path) => isShardName(basename(path)))).toBe(disks > 1);
  // These only take time here: each moment would copy the reserves, and each run would flush the empty folders.
  for (const path of filesIn([top])) if (basename(path) === "reserve") rmSync(path);
  for (const path of pathsIn(top))
    if (/chunks\/..$/.test(path) && readdirSync(path).length === 0) rmSync(path, { recursive: true });
  return { top, names, keyFiles, store };
}

const pathsIn = (top: string): string[] => readdirSync(top, { recursive: true, encoding: "utf8" }).map((name) => join(top, name));

function copyDurably(from: string, to: string): void {
  cpSync(from, to, { recursive: true });
  for (const path of [to, ...pathsIn(to)]) {
    const file = openSync(path, "r");
    fsyncSync(file);
    closeSync(file);
  }
}

async function encrypt({ names, keyFiles }: Original, top: string): Promise<void> {
  using conversion = new StoreConversion({ words: names.map((name) => join(top, name)), keyFiles, skipsMissing: false });
  await conversion.run(() => undefined);
  expect(conversion.readableFiles()).toEqual([]);
}

interface Outages {
  readonly seed: number;
  readonly chance: number;
  /** The files whose flushes do nothing. */
  readonly lying?: RegExp;
}

/** Returns the states that the moments have left. @throws Error at the first moment that has lost something */
async function losePower(disks: PowerDisks, original: Original, { seed, chance, lying }: Outages): Promise<ReadonlySet<string>> {
  const { names, keyFiles } = original;
  const disk = disks.add("disk");
  copyDurably(original.top, disk);
  if (lying !== undefined) disks.flushes(lying, "lies");
  const before = contentsOf(original.top);
  const states = new Set<string>();
  const judge = async (after: string, note: string): Promise<void> => {
    const top = temporary();
    cpSync(after, top, { recursive: true, filter: (path) => basename(path) !== CLAIM_FILE });
    try {
      const servers = filesIn([top]).flatMap((path) => (basename(path) === "identity.json" ? dirname(path) : []));
      const identities = servers.map((path) => readStoredIdentity(path));
      const isPartial = identities.some((one) => one?.encrypting);
      const state = isPartial ? "partial" : identities.some((one) => one?.dataKey) ? "encrypted" : "unencrypted";
      states.add(state);
      if (note === "done") expect(state).toBe("encrypted");
      for (const key of isPartial ? [undefined, keyFiles] : []) {
        const failures = names.map((name) => inspectDirectory(join(top, name), key).failure?.message);
        expect(failures.join()).toContain("is partly encrypted");
      }
      if (state !== "encrypted") await encrypt(original, top);
      expect(contentsOf(top, keyFiles)).toEqual(before);
      expect(filesWithSecret([top])).toEqual([]);
      expect(names.map((name) => hasSealedRecord(join(top, name)))).toEqual(names.map(() => names.length > 1));
    } catch (error) {
      throw new Error(`seed ${seed}: ${messageOf(error)}`);
    }
    rmSync(top, { recursive: true });
  };
  await disks.atManyMoments({ disk: "disk", chance, seed, work: () => encrypt(original, disk), judge });
  disks.losePower("disk", null);
  await judge(disk, "done");
  return states;
}

for (const [count, chance] of [
  [1, 0.05],
  [4, 0.02],
] as const) {
  test.skipIf(!canLosePower || (count > 1 && !LONG))(`a second run finishes the encryption of ${count} disks`, async () => {
    const original = await makeStore(count);
    const { top, store, keyFiles } = original;
    for (const seed of SEEDS) {
      await using disks = new PowerDisks();
      expect(await losePower(disks, original, { seed, chance })).toContain("partial");
    }
    await encrypt(original, top);
    await using server = store.start({ flags: ["--encrypt", "--key-file", keyFiles.current] });
    await server.ready;
    await store.expectAll("old", SIZES);
  });
}

test.skipIf(!canLosePower || !LONG)("the test detects a loss when a flush of the command does nothing", async () => {
  const original = await makeStore(1);
  for (const path of [/\.encrypting$/, /chunks\/..$/, /node\.db-compact$/]) {
    await using disks = new PowerDisks();
    await expect(losePower(disks, original, { seed: 1, chance: 0, lying: path })).rejects.toThrow("seed 1");
  }
});

test.skipIf(!canLosePower)("a chunk with a bad sector is quarantined and named, and a later run recovers it", async () => {
  const original = await makeStore(1);
  const { top, keyFiles, store } = original;
  const [chunk] = filesIn([join(top, "d1/dn1/chunks")]);
  await using disks = new PowerDisks();
  const disk = disks.add("disk");
  copyDurably(top, disk);
  disks.losePower("disk", null); // nothing is cached afterwards
  disks.spoilSector(new RegExp(basename(chunk)), 5_000);
  const aside = join("d1/dn1/quarantine", `${basename(chunk)}.unencrypted`);
  for (const _ of ["first", "second"]) {
    using conversion = new StoreConversion({ words: [join(disk, "d1")], keyFiles, skipsMissing: false });
    await conversion.run(() => undefined);
    expect(conversion.readableFiles()).toEqual([join(disk, aside)]);
  }
  // The sector becomes readable again, as on a copy of the disk that a rescue tool has made.
  const bytes = readFileSync(chunk);
  rmSync(join(top, "d1"), { recursive: true });
  cpSync(disk, top, { recursive: true, filter: (path) => !path.endsWith(aside) && basename(path) !== CLAIM_FILE });
  writeFileSync(join(top, aside), bytes);
  await encrypt(original, top);
  expect(filesWithSecret([top])).toEqual([]);
  await using server = store.start({ flags: ["--encrypt", "--key-file", keyFiles.current] });
  await server.ready;
  await store.ok("scrub", "--until-done");
  await store.expectAll("old", SIZES);
});
