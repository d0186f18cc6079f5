/** Random writes at the source, while mirrors are killed, the link is cut, the feed forgets and the copy's DataNode crashes. */
import { expect, test } from "bun:test";
import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import { LONG } from "../../../support/long.ts";
import { md5 } from "../mock-bucket.ts";
import { openSite } from "./site.ts";

const KEYS = ["a", "a/", "a/b", "b", "c", "d", "e", "f"];
const STEPS = LONG || process.env.MIRROR_SEED ? 150 : 50;
const { MIRROR_SEED } = process.env;
const SEEDS = MIRROR_SEED ? [Number(MIRROR_SEED)] : Array.from({ length: LONG ? 100 : 1 }, (_, index) => index + 1);

for (const seed of SEEDS) {
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it has one branch for each random choice
  test(`every write before the shown time is at the copy, or a later one of its key (MIRROR_SEED=${seed})`, async () => {
    const [hasVersions, hasFeed] = [seed % 2 === 1, seed % 4 < 2];
    const site = await openSite({ hasVersions, hasFeed, seed });
    const { source, runtime } = site;
    const random = seededRandom(seed);
    const below = (count: number) => Math.floor(random.unit() * count);
    /** The ETag that each key had from a time on. Undefined: it was deleted. */
    const history = new Map(KEYS.map((key) => [key, [{ atMs: 0, etag: undefined }]]));
    const etagOf = ({ content } = {}) => content && md5(content);
    const start = () => site.start({ lossMax: 1 });
    const shownTimes = new Set();
    const check = async () => {
      const completeAtMs = (await site.status())?.completeAtMs ?? 0;
      shownTimes.add(completeAtMs);
      for (const key of completeAtMs === 0 ? [] : KEYS) {
        const stored = await site.versions(key);
        const states = history.get(key);
        const allowed = states.slice(states.findLastIndex(({ atMs }) => atMs < completeAtMs)).map(({ etag }) => etag);
        expect(allowed, key).toContain(stored.at(-1)?.headers.etag);
        const kept = hasVersions ? (source.objects.get(key) ?? []).filter(({ atMs }) => atMs < completeAtMs) : [];
        expect(stored.map(({ headers }) => headers.etag)).toEqual(
          expect.arrayContaining(kept.flatMap((one) => etagOf(one) ?? [])),
        );
      }
    };
    let mirror = await start();
    await site.caughtUp();
    for (let step = 0; step < STEPS; step += 1) {
      const key = KEYS[below(KEYS.length)];
      const count = source.objects.get(key)?.length ?? 0;
      const choice = below(100);
      if (choice < 50) source.write(key, `${step}`.padEnd(below(10) === 0 ? 5_000 : 5), { "x-amz-tagging": `step=${step}` });
      else if (choice < 64) source.write(key);
      else if (choice < 74) source.discard(key, below(count));
      else if (choice < 84) source.amend(key, -1 - below(Math.min(count, 3)), { "x-amz-tagging": `amended=${step}` });
      else if (choice < 90) source.isCut = true;
      else if (choice < 93) source.restart();
      else if (choice < 95) {
        site.cluster.crash(1);
        site.wait(below(3_000));
        site.cluster.restart(1);
      } else if (choice < 98) {
        if (below(2) === 0) mirror.kill();
        else mirror.stop();
        mirror = await start();
      }
      history.get(key).push({ atMs: runtime.clock.wallMs(), etag: etagOf(source.objects.get(key)?.at(-1)) });
      site.wait(1 + below(below(3) === 0 ? 3_000 : 100));
      if (below(3) === 0) source.isCut = false;
      if (step % 4 === 0) await check();
    }
    source.isCut = false;
    // Tags reach the copy with a comparison if there is no feed, or if many newer versions hide theirs.
    await site.until(site.mirrors.repair("photos", ""));
    site.wait(6_000);
    await site.caughtUp();
    await site.caughtUp();
    await check();
    expect([await site.differences(), mirror.outcome, site.cluster.fatal]).toEqual([{}, undefined, []]);
    expect(shownTimes.size).toBeGreaterThan(3);
  });
}
