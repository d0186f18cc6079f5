/** Both ends of the control plane, and a SuperNode whose DataNodes answer anything. */
import { afterAll, describe, expect } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { SqliteCatalogueStore } from "../../src/adapters/storage/supernode/catalogue-store.ts";
import { calledApi, servedMethods } from "../../src/adapters/transport/control-methods.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { checkedMap } from "../../src/core/cluster/levels/check-map.ts";
import { batchCodec } from "../../src/core/wire/codec.ts";
import { errorOf } from "../../src/core/wire/failure.ts";
import { type AnswerBody, type ClusterMap, ListKind } from "../../src/core/wire/generated/messages.ts";
import { RPCS } from "../../src/core/wire/generated/rpcs.ts";
import { SERVED_CALLS } from "../../src/supernode/front.ts";
import { ANYONE } from "../client/fakes.ts";
import { EVERYTHING, joinRequest, ScriptedCluster } from "../supernode/scripted-cluster.ts";
import { fuzzing, outcomeOf, outcomeOfPromise } from "./fuzz.ts";
import { anyFields, anyMessage, changedBytes, encodePlainly, type Hints, SENSIBLE } from "./messages.ts";
import { anyText } from "./texts.ts";

const fuzz = fuzzing(import.meta.path);
const root = mkdtempSync(join(tmpdir(), "qdfs-fuzz-super-"));
afterAll(() => rmSync(root, { recursive: true }));

describe("a SuperNode", () => {
  /** Values that a member of the cluster might send. */
  const MEMBERLY: Hints = {
    fields: {
      clusterId: fc.oneof({ weight: 3, arbitrary: fc.constant("") }, { weight: 1, arbitrary: anyText }),
      number: fc.oneof({ weight: 3, arbitrary: fc.nat(5) }, { weight: 1, arbitrary: fc.nat() }),
      node: fc.oneof({ weight: 3, arbitrary: fc.nat(5) }, { weight: 1, arbitrary: fc.nat() }),
      diskId: fc.oneof(
        fc.nat(4).map((number) => `disk${number}`),
        anyText,
      ),
      grpc: fc.oneof(
        fc.nat(4).map((number) => `node:${number}`),
        anyText,
      ),
      prefix: fc.oneof(fc.constantFrom("/", "/d", "/f0"), anyText),
      after: fc.oneof(fc.constantFrom("", "/", "/f0"), anyText),
    },
  };
  const call = fc.constantFrom(...SERVED_CALLS.map((name) => RPCS[name])).chain(({ method, request: type }) => {
    const request = anyMessage(type, method === "Events" ? {} : MEMBERLY); // its `after` is a number
    return fc.record({
      method: fc.constant(method),
      bytes: fc.oneof(request, request, changedBytes(request), fc.uint8Array({ maxLength: 40 })),
    });
  });

  fuzz(
    "answers every call, or refuses it with a code, and goes on",
    fc.array(call, { minLength: 1, maxLength: 8 }),
    async (calls) => {
      const cluster = await ScriptedCluster.of(3);
      const methods = servedMethods(cluster.superNode);
      for (const { method, bytes } of calls) {
        const served = methods.find(({ path }) => path.endsWith(`/${method}`));
        await cluster.until(outcomeOfPromise(served?.run(bytes, ANYONE) ?? Promise.reject(new Error(method))));
        cluster.runtime.advance(200);
      }
      checkedMap(cluster.superNode.map);
      await cluster.join(cluster.addNode("node:9"));
      await cluster.until(cluster.superNode.status({ eventual: true }));
      cluster.superNode.stop();
    },
    { runs: 6 },
  );

  /** Entries of a change log that are nearly valid. */
  const LOGGED: Hints = {
    fields: {
      ...SENSIBLE.fields,
      diskId: fc.constant("disk1"),
      sequence: fc.nat(20),
      current: fc.oneof(fc.nat(20), fc.maxSafeNat()),
      through: fc.oneof(fc.nat(20), fc.maxSafeNat()),
    },
  };
  const answer = fc
    .oneof(
      ...["changes:ChangeBatch", "sequence:SequenceAt", "held:Held", "settled:Settled", "failure:Failure"].map((named) => {
        const [field = "", type = ""] = named.split(":");
        return anyFields(type, LOGGED).map((fields) => ({ [field]: fields }));
      }),
      anyFields("Answer", LOGGED),
    )
    .map((fields) => encodePlainly("Batch", { answers: [{ ...fields, id: 1 }] }));

  function told(bytes: Uint8Array | undefined): AnswerBody {
    const outcome = outcomeOf(() => batchCodec.decode(Buffer.from(bytes ?? [])));
    const [first] = "value" in outcome ? (outcome.value.answers ?? []) : [];
    if (first === undefined) throw new QdfsError("NODE_SILENT", "the session broke");
    if (first.failure) throw errorOf(first.failure);
    return first;
  }

  let serial = 0;

  fuzz(
    "lists on, whatever a DataNode's change log says",
    fc.array(answer, { minLength: 1, maxLength: 12 }),
    async (answers) => {
      const cluster = await ScriptedCluster.of(3);
      const store = SqliteCatalogueStore.open(join(root, `${++serial}.db`));
      cluster.catalogue = store;
      cluster.restart();
      const liar = cluster.node(1);
      let next = 0;
      liar.answer = async () => told(answers[next++ % answers.length]);
      liar.onSettle = () => told(answers[next++ % answers.length]);
      cluster.runtime.advance(3_000);
      const { superNode } = cluster;
      for (const kind of [ListKind.FILES, ListKind.TRASH]) {
        for (const eventual of [true, false])
          await cluster.until(outcomeOfPromise(superNode.list({ ...EVERYTHING, kind, eventual })));
      }
      await cluster.until(outcomeOfPromise(superNode.usage({ prefix: "/" })));
      await cluster.until(superNode.status({ eventual: true }));
      superNode.metrics();
      superNode.stop();
      store.close();
    },
    { runs: 5 },
  );
});

describe("a caller of the control plane", () => {
  const replies = fc.constantFrom("MapReply", "JoinReply", "HeartbeatReply", "ListReply", "UsageReply", "StatusReply");
  const reply = replies.chain((name) =>
    fc.oneof(anyMessage(name), changedBytes(anyMessage(name)), fc.uint8Array({ maxLength: 40 })),
  );

  fuzz("gets an answer that can be gone by, or a code", reply, async (bytes) => {
    const api = calledApi(async () => bytes);
    const node = joinRequest({ number: 1, diskId: "d", grpc: "g:1" });
    for (const call of [api.getMap(), api.join(node)]) {
      const outcome = await outcomeOfPromise<{ readonly map: ClusterMap }>(call);
      if ("value" in outcome) expect(checkedMap(outcome.value.map)).toBe(outcome.value.map);
    }
    const others: readonly Promise<unknown>[] = [
      api.list(EVERYTHING),
      api.usage({ prefix: "/" }),
      api.status({ eventual: true }),
    ];
    for (const call of others) await outcomeOfPromise(call);
  });
});
