/** Who the caller is for a SuperNode whose accounts may be old, and for the leader to which it passes a call on. */

import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { Gatekeeper } from "../../src/core/access/gatekeeper.ts";
import { keyFromSeed, publicPartOf } from "../../src/core/access/keys.ts";
import { Prover } from "../../src/core/access/proof.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { answerForwarded, forwardCall } from "../../src/supernode/forwarding.ts";
import { SERVED_CALLS } from "../../src/supernode/front.ts";
import { newSuperNodeKeys } from "../../src/supernode/secure-start.ts";
import { LeaderLine } from "../../src/supernode/voting/leader-line.ts";
import { EVERYTHING, refusal } from "./scripted-cluster.ts";

const runtime = new FakeRuntime();
const KEYS = await newSuperNodeKeys("sn-2", runtime.random);
const [OLD, NEW] = [1, 2].map((byte) => keyFromSeed(new Uint8Array(16).fill(byte)));
const security = { recovery: new Uint8Array(0), mode: SecurityMode.SECURE };
const proofOf = (key) => new Prover(key).proofFor("sn-2");
const annaWith = (key, role = "admin") => ({
  security,
  accounts: [{ name: "anna", key: publicPartOf(key), role, prefixes: ["/"], untilMs: 0, madeAtMs: 0 }],
});

function gateWith(access): Gatekeeper {
  const gate = new Gatekeeper(KEYS, runtime.clock);
  gate.know(access);
  return gate;
}

/** Passes a call on to a leader with this gate, and resolves with the caller that it sees. */
async function callerAt(leader: Gatekeeper, caller, name = "setSecurity", request: object = { mode: 0, ticket: "t" }) {
  let seen: unknown;
  const handle = async (_name, _request, first) => {
    seen = first;
    return {};
  };
  await forwardCall(name, request, caller, (call) => answerForwarded(call, SERVED_CALLS, leader, handle));
  return seen;
}

test("an unknown key is refused only after the SuperNode has caught up, and known ones do not wait", async () => {
  const gate = gateWith(annaWith(OLD));
  gate.onUnknown(() => Promise.reject(new QdfsError("SUPERSEDED", "no leader")));
  expect([proofOf(OLD), null, "nonsense"].map((proof) => gate.catchUpFor(proof))).toEqual([undefined, undefined, undefined]);
  expect(await refusal(gate.catchUpFor(proofOf(NEW)))).toBe("SUPERSEDED: no leader");
  expect(await refusal(gate.catchUpFor(`${proofOf(OLD)} for camera`))).toBe("SUPERSEDED: no leader");
  gate.onUnknown(async () => gate.know(annaWith(NEW)));
  await gate.catchUpFor(proofOf(NEW));
  expect(gate.callerOf(proofOf(NEW), "").grant.name).toBe("anna");
});

test("the leader judges a call that was passed on by the caller's key and its own map", async () => {
  const caller = gateWith(annaWith(OLD)).callerOf(proofOf(OLD), "127.0.0.9");
  expect(await callerAt(gateWith(annaWith(OLD)), caller)).toMatchObject({ address: "127.0.0.9", grant: { name: "anna" } });
  expect(await refusal(callerAt(gateWith(annaWith(NEW)), caller))).toContain("does not know the key");
  expect(await refusal(callerAt(gateWith(annaWith(OLD, "reader")), caller))).toStartWith("ACCESS_DENIED: anna is a reader");
  expect(await refusal(callerAt(gateWith(annaWith(OLD)), { address: "", node: 0 }))).toContain("has no credentials");
  expect(await refusal(callerAt(gateWith(annaWith(OLD)), caller, "list", EVERYTHING))).toStartWith("BAD_REQUEST");
});

test("a cluster that lets in callers without a proof takes no call in the name of a key", async () => {
  const caller = gateWith(annaWith(OLD)).callerOf(proofOf(OLD), "");
  for (const mode of [SecurityMode.MIXED, SecurityMode.OPEN]) {
    const leader = gateWith({ ...annaWith(OLD), security: { ...security, mode } });
    expect(await refusal(callerAt(leader, caller))).toStartWith("ACCESS_DENIED: no calls are passed on");
  }
});

test("another cluster at the leader's address counts as no leader, but the leader's refusal of a foreign DataNode stays", async () => {
  const line = new LeaderLine({ connect: () => ({ close: () => {} }) }, "sn-2");
  line.connect("s1:1");
  const answered = (details) => refusal(line.call(() => Promise.reject(new QdfsError("WRONG_CLUSTER", "other", details))));
  expect([await answered({}), await answered({ cluster: "c1" })]).toEqual([
    "SUPERSEDED: sn-2 stands by, and other",
    "WRONG_CLUSTER: other",
  ]);
});
