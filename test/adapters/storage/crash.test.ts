import { expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { codeOf } from "../../../src/core/base/errors.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { acceptOf, ballotOf, writes } from "../conformance/node-writes.ts";

const temporary = temporaryDirs();

/** Runs the committing child until it has acknowledged enough, and kills it. Returns the last counter that it acknowledged. */
async function killedAfter(path: string, first: number, acknowledgements: number): Promise<number> {
  const child = Bun.spawn([process.execPath, join(import.meta.dir, "crash-child.ts"), path, String(first)], { stdout: "pipe" });
  let text = "";
  const decoder = new TextDecoder();
  for await (const piece of child.stdout) {
    text += decoder.decode(piece);
    if (text.split("\n").length > acknowledgements) child.kill("SIGKILL");
  }
  await child.exited;
  return Number(text.split("\n").at(-2));
}

test("every acknowledged commit survives SIGKILL, and no commit survives in part", async () => {
  const path = join(temporary(), "node.db");
  let first = 1;
  for (let round = 0; round < (LONG ? 4 : 2); round += 1) {
    const acknowledged = await killedAfter(path, first, 30 + 70 * round);
    const store = SqliteNodeStore.open(path, "disk-1");
    expect(store.sequence).toBeGreaterThanOrEqual(acknowledged);
    expect(store.sequence).toBe(store.diskState.ceiling);
    for (let counter = Math.max(1, store.sequence - 39); counter <= store.sequence; counter += 1) {
      const current = store.current(`/f${counter % 40}`);
      expect(current).toMatchObject({ sequence: counter, ballot: ballotOf(counter) });
      const pair = counter - ((counter + 1) % 2);
      expect(current?.content).toEqual(Buffer.alloc(3000 + (pair % 5000), pair % 251));
    }
    first = store.sequence + 1;
    store.close();
  }
});

test("a full disk refuses a whole commit, keeps what is stored, and takes commits again once there is room", () =>
  onSmallDisk(3 << 20, async ({ path: directory }) => {
    const ballast = join(directory, "ballast");
    await Bun.write(ballast, new Uint8Array(1 << 20));
    const store = SqliteNodeStore.open(join(directory, "node.db"), "disk-1");
    const commit = (counter: number) => {
      const content = new Uint8Array(40_000).fill(counter);
      return store.commit(
        writes({
          accepts: [acceptOf(`/a${counter}`, counter, { content }), acceptOf(`/b${counter}`, counter)],
          ceiling: counter,
        }),
      );
    };
    let refused: unknown;
    let counter = 0;
    while (refused === undefined && counter < 1000) {
      counter += 1;
      await commit(counter).catch((error: unknown) => {
        refused = error;
      });
    }
    expect(codeOf(refused)).toBe("STORAGE_FULL");
    expect(counter).toBeGreaterThan(5);
    expect([store.register(`/a${counter}`), store.register(`/b${counter}`), store.diskState.ceiling]).toEqual([
      undefined,
      undefined,
      counter - 1,
    ]);
    expect(store.current(`/a${counter - 1}`)?.content?.length).toBe(40_000);
    rmSync(ballast);
    await commit(counter);
    expect(store.register(`/b${counter}`)?.sequence).toBe(2 * counter);
    store.close();
    const again = SqliteNodeStore.open(join(directory, "node.db"), "disk-1");
    expect([again.sequence, again.diskState.ceiling, again.usage().files]).toEqual([2 * counter, counter, 2 * counter]);
    again.close();
  }));
