/** The retries of objects whose notifications a webhook has refused. */
import { expect, test } from "bun:test";
import { REFUSED_MAX, RefusedObjects } from "../../../src/frontends/s3/notifications/refused.ts";

const at = (version, writtenAtMs = version) => ({ version, writtenAtMs });

/** `kept`: oldest first. `answer` returns the status of a refusal. */
function portsOf(kept, answer = (_version) => undefined) {
  const told = [];
  return {
    told,
    async *versions(_key, below = Infinity) {
      yield* kept.filter(({ version }) => version < below).toReversed();
    },
    send: async (_key, version) => {
      const status = answer(version);
      if (status === undefined) told.push(version.writtenAtMs);
      return status && { status };
    },
    missed: () => told.push("missed"),
  };
}

function refusedFrom(first, last) {
  const refused = new RefusedObjects();
  refused.add("key", first, { status: 400 });
  refused.holdsBack("key", last);
  return refused;
}

test.each([
  ["only those that the watch has reported", [at(1), at(2), at(3), at(4)], at(2), at(3), [2, 3]],
  ["after a gap, if the first is gone", [at(3), at(4)], at(2), at(4), ["missed", 3, 4]],
  ["with a gap in the middle", [at(2), at(4)], at(2), at(4), [2, "missed", 4]],
  ["with a gap at the end", [at(2)], at(2), at(4), [2, "missed"]],
  ["from version 1 again, if the file was erased", [at(1, 50), at(2, 60)], at(2), at(2, 60), ["missed", 50, 60]],
])("the waiting versions are sent in order: %s", async (_, kept, first, last, told) => {
  const [refused, ports] = [refusedFrom(first, last), portsOf(kept)];
  await refused.retry("key", ports);
  expect([ports.told, refused.size]).toEqual([told, 0]);
});

test.each([
  ["the refused change", { ...at(2), deleted: true, by: "ann" }, [2]],
  ["behind the refused change", at(1), ["missed", 2]],
])("a deletion is sent although its file has been erased, if it is %s", async (_, first, told) => {
  const stored = JSON.stringify(refusedFrom(first, { ...at(2), deleted: true, by: "ann" }).list());
  const [refused, ports] = [new RefusedObjects(JSON.parse(stored)), portsOf([])];
  await refused.retry("key", ports);
  expect([ports.told, refused.size]).toEqual([told, 0]);
});

test("a retry stops at the next refusal, and resumes there", async () => {
  const kept = Array.from({ length: 2_500 }, (_, index) => at(index + 1));
  const refused = refusedFrom(at(1), at(2_500));
  await refused.retry(
    "key",
    portsOf(kept, ({ version }) => (version === 1_200 ? 422 : undefined)),
  );
  expect(refused.list()).toEqual([{ key: "key", status: 422, first: at(1_200), last: at(2_500) }]);
  const ports = portsOf(kept);
  await new RefusedObjects(refused.list()).retry("key", ports);
  expect(ports.told).toEqual(kept.slice(1_199).map(({ version }) => version));
});

test("a change that the watch reports during a retry is sent, too", async () => {
  const kept = [at(1)];
  const refused = refusedFrom(at(1), at(1));
  const ports = portsOf(kept, ({ version }) => {
    if (version < 3) refused.holdsBack("key", kept[kept.push(at(version + 1)) - 1]);
  });
  await refused.retry("key", ports);
  expect([ports.told, refused.holdsBack("key", at(4))]).toEqual([[1, 2, 3], false]);
});

test("the number of objects that are set aside has a bound", () => {
  const refused = new RefusedObjects();
  const added = Array.from({ length: REFUSED_MAX + 1 }, (_, index) => refused.add(`key-${index}`, at(1), { status: 400 }));
  expect([added.indexOf(false), refused.size]).toEqual([REFUSED_MAX, REFUSED_MAX]);
});
