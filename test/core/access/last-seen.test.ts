/** When the accounts of a secure cluster were last used: what servers note, and what the SuperNode keeps. */
import { expect, mock, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { lastSeenFile } from "../../../src/adapters/storage/files/last-seen-file.ts";
import { Gatekeeper } from "../../../src/core/access/gatekeeper.ts";
import { keyFromSeed, keyIdOf, publicPartOf } from "../../../src/core/access/keys.ts";
import { RecentCallers } from "../../../src/core/access/last-seen.ts";
import { Prover } from "../../../src/core/access/proof.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { SecurityMode } from "../../../src/core/wire/generated/messages.ts";
import { LastSeenAccounts } from "../../../src/supernode/membership/last-seen.ts";
import { newSuperNodeKeys } from "../../../src/supernode/secure-start.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const HOUR_MS = 3_600_000;
const newDir = temporaryDirs();

test("a server reports each caller about once an hour, and again if a report was lost", () => {
  const runtime = new FakeRuntime();
  const callers = new RecentCallers(runtime.clock);
  const call = (): void => {
    for (const keyId of ["a", "b", "a"]) callers.saw(keyId);
  };
  call();
  expect(callers.report(true)).toEqual(["a", "b"]);
  expect(callers.report(false)).toEqual(["a", "b"]);
  expect(callers.report(true)).toEqual([]);
  call();
  expect(callers.report(true)).toEqual([]);
  runtime.advance(HOUR_MS);
  callers.report(true);
  call();
  expect(callers.report(true)).toEqual(["a", "b"]);
});

test("a SuperNode remembers beyond a restart when accounts were used, here or at a DataNode, and forgets those that are gone", async () => {
  const runtime = new FakeRuntime();
  const file = lastSeenFile(newDir());
  const keys = await newSuperNodeKeys("sn-1", seededRandom(1));
  const [alice, bob, gone] = [1, 2, 3].map((byte) => keyFromSeed(new Uint8Array(16).fill(byte)));
  if (!alice || !bob || !gone) throw new Error("three keys");
  const account = (name: string, key: typeof alice) =>
    ({ name, key: publicPartOf(key), role: "reader", prefixes: ["/"], untilMs: 0, madeAtMs: 0 }) as const;
  const idOf = (key: typeof alice): string => keyIdOf(publicPartOf(key));
  const accounts = [account("alice", alice), account("bob", bob), account("gone", gone)];
  const start = (known = accounts) => {
    const gate = new Gatekeeper(keys, runtime.clock);
    gate.know({ security: { recovery: new Uint8Array(0), mode: SecurityMode.SECURE }, accounts: known });
    return { gate, seen: new LastSeenAccounts(runtime, gate, file) };
  };
  const sinceMs = runtime.clock.wallMs();
  const first = start();
  runtime.advance(HOUR_MS);
  first.gate.callerOf(new Prover(alice).proofFor("sn-1"), "");
  first.seen.saw([idOf(bob), idOf(gone), "0123456789abcdef"]);
  first.seen.save();
  runtime.advance(HOUR_MS);
  const { seen } = start(accounts.slice(0, 2));
  expect(seen.list().sinceMs).toBe(sinceMs);
  expect(new Map(seen.list().accounts.map(({ keyId, atMs }) => [keyId, atMs - sinceMs]))).toEqual(
    new Map([
      [idOf(alice), HOUR_MS],
      [idOf(bob), HOUR_MS],
    ]),
  );
});

test("SuperNodes tell each other when accounts were used, until neither has anything new", async () => {
  const runtime = new FakeRuntime();
  const keys = await newSuperNodeKeys("sn-1", seededRandom(1));
  const key = publicPartOf(keyFromSeed(new Uint8Array(16)));
  const accounts = [{ name: "alice", key, role: "reader", prefixes: ["/"], untilMs: 0, madeAtMs: 0 }] as const;
  const [one, other] = [1, 2].map(() => {
    const gate = new Gatekeeper(keys, runtime.clock);
    gate.know({ security: { recovery: new Uint8Array(0), mode: SecurityMode.SECURE }, accounts });
    runtime.advance(HOUR_MS);
    const seen = new LastSeenAccounts(runtime, gate, lastSeenFile(newDir()));
    seen.saw([keyIdOf(key)]);
    return seen;
  });
  const expected = { sinceMs: one.list().sinceMs, accounts: other.list().accounts };
  other.merge(one.list());
  one.merge(other.list());
  other.merge(one.list());
  expect([one.list(), other.list(), one.revision, other.revision]).toEqual([expected, expected, 2, 1]);
});

test("a save that has failed is repeated after the next use, also on the same day", async () => {
  const runtime = new FakeRuntime();
  const key = publicPartOf(keyFromSeed(new Uint8Array(16)));
  const accounts = [{ name: "alice", key, role: "reader", prefixes: ["/"], untilMs: 0, madeAtMs: 0 }] as const;
  const gate = new Gatekeeper(await newSuperNodeKeys("sn-1", seededRandom(1)), runtime.clock);
  gate.know({ security: { recovery: new Uint8Array(0), mode: SecurityMode.SECURE }, accounts });
  const file = lastSeenFile(newDir());
  const write = mock(file.write).mockImplementationOnce(() => {
    throw new QdfsError("STORAGE_FULL", "the disk is full");
  });
  const seen = new LastSeenAccounts(runtime, gate, { ...file, write });
  for (let use = 0; use < 3; use += 1) {
    seen.saw([keyIdOf(key)]);
    runtime.advance(HOUR_MS / 10);
  }
  expect(file.read()?.accounts).toHaveLength(1);
  expect(write).toHaveBeenCalledTimes(2);
});
