import { expect, test } from "bun:test";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { ChunkPut } from "../../src/client/chunks/chunk-put.ts";
import { QdfsError } from "../../src/core/base/errors.ts";

const REFUSALS = {
  full: new QdfsError("STORAGE_FULL", "no room"),
  purging: new QdfsError("OVERLOADED", "deleted data is being purged", { isFreeing: true }),
  down: new QdfsError("NODE_UNREACHABLE", "connection refused"),
};

/** Stores a chunk on replicas of which two must take it. Each gives its answers in turn, and then repeats the last one. */
function outcomeOf(...answers: string[][]): Promise<string> {
  const configuration = { number: 1, sets: [{ nodes: answers.map((_, at) => at + 1), w: 2, r: answers.length - 1 }] };
  return outcomeIn(configuration, configuration, answers);
}

/** The put begins in `configuration`, and the client's map has `newest` by the first retry. */
function outcomeIn(configuration, newest, answers: string[][]): Promise<string> {
  const stores = {
    retryTimeoutMs: answers.length > 2 ? 30_000 : 0,
    lags: () => false,
    knownConfiguration: () => newest,
    async put(node) {
      const own = answers[node - 1];
      const answer = own.length > 1 ? own.shift() : own[0];
      if (answer !== "stored") throw REFUSALS[answer];
      return { checksum: "sum" };
    },
  };
  const chunk = { chunk: "c", owner: "/a", bytes: new Uint8Array(1), checksum: "sum", configuration, what: "chunk 0 of /a" };
  return new ChunkPut(stores, realRuntime("quiet"), chunk).durable.then(
    () => "stored",
    ({ code, message }) => `${code}: ${message}`,
  );
}

test.each([
  [["full"], ["purging"], "STORAGE_FULL"],
  [["purging"], ["full"], "STORAGE_FULL"],
  [["full"], ["stored"], "STORAGE_FULL"],
  [["full"], ["down"], "QUORUM_UNAVAILABLE"],
  [["purging", "stored"], ["stored"], "stored"],
])("a chunk whose replicas answer %j and %j ends as %s", async (first, second, outcome) => {
  expect(await outcomeOf([...first], [...second])).toStartWith(outcome);
});

test("the refusal of a chunk quotes the last answer of each replica", async () => {
  expect(await outcomeOf(["purging", "full"], ["purging"])).toEndWith("(dn-1: no room; dn-2: deleted data is being purged)");
});

test("while a replica is down, a full one is asked again, and stores the chunk once it has room", async () => {
  expect(await outcomeOf(["stored"], ["full", "full", "stored"], ["down"])).toBe("stored");
});

test("a full replica is not asked again while the others are only making room", async () => {
  const full = ["full", "stored", "stored"];
  expect(await outcomeOf(["stored"], full, ["purging", "purging", "stored"])).toBe("stored");
  expect(full).toEqual(["stored", "stored"]);
});

test("a chunk that waits for a lost replica goes to its replacement", async () => {
  const withNodes = (number, nodes) => ({ number, sets: [{ nodes, w: 2, r: 1 }] });
  expect(await outcomeIn(withNodes(1, [1, 2]), withNodes(2, [1, 3]), [["stored"], ["down"], ["stored"]])).toBe("stored");
});
