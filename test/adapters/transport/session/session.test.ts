import { expect, test } from "bun:test";
import { WebSocketSessionDialer } from "../../../../src/adapters/transport/http/web-socket-session.ts";
import { secureLink } from "../../../../src/adapters/transport/links.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import type { DiskWitness, Gate, LamportCounter, Runtime, SessionDialer } from "../../../../src/core/ports.ts";
import type { Hello } from "../../../../src/core/wire/generated/messages.ts";
import { LONG } from "../../../support/long.ts";
import { HANG_MS } from "../../../support/patience.ts";
import { readOf, type SessionWorld, serviceOf, sessionConformance, TestCounter } from "../../conformance/session.ts";
import { grpcSessions } from "../grpc-dialers.ts";
import { realServers } from "../real-servers.ts";
import { SecureCluster } from "../secure-cluster.ts";

type MakeDialer = (runtime: Runtime, counter: LamportCounter, hello: () => Hello) => SessionDialer;

async function realWorld(dialer: MakeDialer, gate?: Gate): Promise<SessionWorld> {
  const { start, ...world } = realServers(gate);
  return {
    ...world,
    serve: (sessions, address) => start({ sessions }, address),
    dialer: (counter, hello) => dialer(world.runtime, counter, hello),
    pass: (spanMs) => Bun.sleep(spanMs),
  };
}

if (LONG) sessionConformance("WebSocket", () => realWorld((...own) => new WebSocketSessionDialer(...own)));
sessionConformance("gRPC", () => realWorld(grpcSessions));

const secure = await SecureCluster.make();
const [gate, credentials] = [await secure.gate("dn-1"), secure.admit()];
const overTls: MakeDialer = (...own) => new WebSocketSessionDialer(...own, undefined, credentials);
sessionConformance("secure WebSocket", () => realWorld(overTls, gate));
const link = secureLink("", "dn-1", credentials);
if (LONG) sessionConformance("gRPC over TLS", () => realWorld((...own) => grpcSessions(...own, link), gate));

test("a DataNode that refuses the disk of the one that it calls tells it why, with a proof", async () => {
  const { start, runtime, close } = realServers();
  const [counter, refusals] = [new TestCounter(1), Promise.withResolvers<QdfsError>()];
  const witness: DiskWitness = {
    commits: () => 1,
    signedCommits: () => undefined,
    met: () => undefined,
    heard: () => {},
    refused: (_, error) => refusals.resolve(error),
  };
  const { address } = await start({ sessions: { ...serviceOf({}), disks: witness } });
  const hello = (): Hello => ({ clusterId: "here", node: 4, version: "test" });
  const refusal = new QdfsError("DISK_REFUSED", "an older copy", { proof: "signed" });
  const dialer = new WebSocketSessionDialer(runtime, counter, hello, { ...witness, met: () => refusal });
  try {
    await expect(dialer.session(address).call(1, readOf("/a"), HANG_MS)).rejects.toThrow("an older copy");
    expect(await refusals.promise).toMatchObject({ code: "DISK_REFUSED", message: "an older copy", details: refusal.details });
  } finally {
    dialer.close();
    close();
  }
});

test("two DataNodes tell each other what they have signed once in each session, and whenever it is new", async () => {
  const { start, runtime, close } = realServers();
  const heard: Record<string, (string | undefined)[]> = { server: [], client: [] };
  let latest = "first";
  const witness = (by: string): DiskWitness => ({
    commits: () => 1,
    signedCommits: () => latest,
    met: () => undefined,
    heard: (_from, _commits, signed) => heard[by]?.push(signed || undefined),
    refused: () => expect.unreachable(),
  });
  const { address } = await start({ sessions: { ...serviceOf({}), disks: witness("server") } });
  const hello = (): Hello => ({ clusterId: "here", node: 4, version: "test" });
  const dialer = new WebSocketSessionDialer(runtime, new TestCounter(1), hello, witness("client"));
  try {
    for (const next of ["first", "first", "second"]) {
      latest = next;
      await dialer.session(address).call(1, readOf("/a"), HANG_MS);
    }
    expect(heard.client?.filter(Boolean)).toEqual(["first", "second"]);
    expect(heard.server?.filter(Boolean)).toEqual(["first", "second"]);
  } finally {
    dialer.close();
    close();
  }
});
