/**
 * Random programs must get the same results, errors and bytes from a mount as from the local disk. Afterwards a second mount must
 * show the same files, and the versions, the trash and the bytes on the DataNode must be what the pages about mounts promise.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { release } from "node:os";
import { LONG } from "../../../support/long.ts";
import { SEED } from "../../../support/seed.ts";
import { isDocumented } from "../documented.ts";
import { Comparison, canCompare } from "./comparison.ts";
import { DIFFERENCES } from "./differences.ts";
import { generate, KINDS } from "./generate.ts";

const { QDFS_POSIX_SEED: REPLAYED, QDFS_POSIX_PROGRAM: PROGRAM } = process.env;
const COMMAND = "bun test --timeout 600000 test/frontends/mount/differential -t replay";
const LINUX = `${/^\d+\.\d+/.exec(release())?.[0]}.0`;
const SEARCH_MS = 60_000;
const SHORTEN_MS = 60_000;

const APPEND = "; 0 open 0 a O_WRONLY|O_APPEND; 0 write 0 30";
/** Programs that have found a fault. */
const REGRESSIONS = {
  "a synchronous write is stored after O_APPEND was switched off":
    "0 open 0 a O_RDWR|O_CREAT|O_APPEND; 0 setfl 0 0; 0 pwrite 0 0 10 RWF_SYNC; 0 write 0 20",
  "a new file that is written and then locked has one version": "0 open 0 a O_RDWR|O_CREAT; 0 write 0 10; 0 flock 0 LOCK_EX",
  "a lock shows Linux that another mount has made the file longer": [
    "0 open 0 a O_RDWR|O_CREAT; 0 write 0 100; 0 fsync 0; 0 mmap 0 0 0 9000 PROT_READ MAP_SHARED",
    "0 open 1 @a O_RDWR; 0 flock 1 LOCK_EX; 0 pwrite 1 100 8900; 0 flock 1 LOCK_UN",
    "0 flock 0 LOCK_EX; 0 pwrite 0 0 10 RWF_APPEND; 0 load 0 8000 1000",
  ].join("; "),
  "appends to a large file do not store it again": `0 open 0 a O_RDWR|O_CREAT; 0 write 0 3000000${APPEND.repeat(4)}`,
};

test("the pages about mounts name every known difference", () => {
  expect(DIFFERENCES.map(({ because }) => because).filter((words) => !isDocumented(words))).toEqual([]);
});

describe.if(canCompare)("a mount behaves like the local disk", () => {
  let comparison: Comparison;
  beforeAll(async () => {
    comparison = await Comparison.start();
  });
  afterAll(() => comparison?.[Symbol.asyncDispose]());

  async function expectSame(program: readonly string[], replay: string): Promise<void> {
    const found = await comparison.compare(program);
    if (found === undefined) return;
    const [shortest, { detail }] = await comparison.shorten(program, found, SHORTEN_MS);
    throw new Error(
      `${found.kind}: ${found.detail}\nreplay: ${replay} ${COMMAND}\n` +
        `shortened: ${detail}\nreplay: QDFS_POSIX_PROGRAM='${shortest.join("; ")}' ${COMMAND}`,
    );
  }
  const checkSeed = (seed: number) => expectSame(generate(seed), `QDFS_POSIX_SEED=${seed}`);
  const checkProgram = (text: string) => expectSame(text.split("; "), `QDFS_POSIX_PROGRAM='${text}'`);

  test.each(Object.keys(KINDS).map((kind, seed) => ({ kind, seed })))("in a program of the kind $kind", ({ seed }) =>
    checkSeed(seed),
  );

  test.each(Object.entries(REGRESSIONS))("%s", (_, text) => checkProgram(text));

  for (const { because, program, result, sinceLinux = "0.0.0" } of DIFFERENCES)
    test.if(Bun.semver.order(LINUX, sinceLinux) >= 0)(`except as documented: ${because}`, async () => {
      expect(await comparison.resultOf(program.split("; "))).toBe(result);
    });

  test.if(LONG)("in more random programs", async () => {
    const deadlineMs = performance.now() + SEARCH_MS;
    for (let seed = SEED * 1_000; performance.now() < deadlineMs; seed++) await checkSeed(seed);
  });

  if (REPLAYED !== undefined) test("in the replay of a seed", () => checkSeed(Number(REPLAYED)));
  if (PROGRAM !== undefined) test("in the replay of a program", () => checkProgram(PROGRAM));
});
