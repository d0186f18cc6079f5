/** Mistakes that make the window of a bucket promise a past that is no longer exact. */
import type { Edit, PlantedBug } from "./planted-bug.ts";

const WINDOWS = "src/frontends/buckets/windows.ts";

function bug(name: string, wrong: string, seed: number, ...edits: Edit[]): PlantedBug {
  return { name, wrong: `${wrong} (P63)`, edits, recipe: "window", seed };
}

export const WINDOW_BUGS: readonly PlantedBug[] = [
  bug("window-opens-before-the-caches", "a window opens before all DataNodes know that they must keep versions", 9, {
    file: WINDOWS,
    find: "changeEverywhere(name, ({ keep }) => ({ keep: changed(keep) })",
    replace: "change(name, ({ keep }) => ({ keep: changed(keep) })",
  }),
  bug("longer-window-reaches-back", "a longer --keep covers times whose versions are gone", 2, {
    file: WINDOWS,
    find: "Math.min(keep.forMs, forMs, keep.shorterMs ?? forMs)",
    replace: "forMs",
  }),
  bug("gateway-deletes-kept-version", "a gateway deletes a version that was superseded inside the window", 3, {
    file: "src/frontends/buckets/object-writes.ts",
    find: "atMs >= (keep.beganAtMs ?? 0) && (await isSupersededAt(store, path, version, atMs));",
    replace: "atMs > 0;",
  }),
  bug("purge-leaves-the-window", "a purge of the bucket does not move its window", 5, {
    file: WINDOWS,
    find: "if (!dryRun) await this.moveStart(name, beforeMs, by);",
    replace: "",
  }),
  bug("discard-leaves-the-window", "a discard does not restart the window", 9, {
    file: WINDOWS,
    find: "isHarmless ? remove() : this.rewriting(name, by, say, (beforeRewrite) => beforeRewrite().then(remove))",
    replace: "remove()",
  }),
  bug("past-rewritten-before-the-caches", "the past is rewritten before all gateways know that the window has moved", 5, {
    file: WINDOWS,
    find: "changeEverywhere(name, ({ keep }) => ({ keep: keep && {",
    replace: "change(name, ({ keep }) => ({ keep: keep && {",
  }),
  bug("collector-enters-the-window", "the lifecycle collector does not wait for --keep", 1, {
    file: "src/datanode/garbage/expiry/lifecycle-collector.ts",
    find: "keptUntilMs(settings.keep, version, next);",
    replace: "0;",
  }),
];
