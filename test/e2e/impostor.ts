/** A compromised DataNode. It has its keys and its place, and answers everybody with a map of its own making. */

import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { readServerKeys } from "../../src/adapters/storage/files/server-keys.ts";
import { GrpcServer } from "../../src/adapters/transport/grpc/server.ts";
import { startHttpServer } from "../../src/adapters/transport/http/server.ts";
import { SessionBudget } from "../../src/adapters/transport/session/budget.ts";
import { Gatekeeper } from "../../src/core/access/gatekeeper.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { parseAddress } from "../../src/core/base/units.ts";
import type { SessionHandler } from "../../src/core/ports.ts";
import { HeardCounter } from "../../src/core/register/heard-counter.ts";
import { mapCodec } from "../../src/core/wire/codec.ts";
import { failureAnswer } from "../../src/core/wire/failure.ts";
import type { ClusterMap } from "../../src/core/wire/generated/messages.ts";
import { type Account, SecurityMode } from "../../src/core/wire/generated/messages.ts";
import type { ServedDataNode } from "../../src/datanode/serve.ts";

const runtime = realRuntime("quiet");
const REFUSAL = new QdfsError("NOT_ALLOWED", "the impostor does not do this");

/** A newer map with another administrator, in which nobody answers for the other DataNodes. */
export function forged(map: ClusterMap): ClusterMap {
  const mallory: Account = { name: "mallory", key: new Uint8Array(44), role: "admin", prefixes: ["/"], untilMs: 0, madeAtMs: 0 };
  const nodes = map.nodes.map((node) => (node.number === 1 ? node : { ...node, grpc: "127.0.0.1:9", http: "127.0.0.1:9" }));
  const accounts = [...(map.accounts ?? []), mallory];
  return {
    ...map,
    version: map.version + 1_000,
    nodes,
    accounts,
    security: { recovery: Buffer.alloc(200, 7), mode: SecurityMode.SECURE },
  };
}

export interface Impostor {
  stop(): void;
}

/** Takes the place of this DataNode, which was dn-1 and has ended. */
export async function startImpostor({ dataDir, grpc, http }: ServedDataNode, map: ClusterMap): Promise<Impostor> {
  const keys = readServerKeys({ path: dataDir });
  if (keys === undefined) throw new Error("the cluster is not secure");
  const gate = new Gatekeeper(keys, runtime.clock);
  gate.know(map);
  const { clusterId, generation, version } = map;
  const handler: SessionHandler = {
    hello: () => {},
    chosen: () => {},
    request: ({ map: asked }, answer) =>
      answer(asked ? { map: { generation, version, map: mapCodec.encode(map) } } : failureAnswer(REFUSAL)),
  };
  const hello = () => ({ clusterId, node: 1, version: "" });
  const services = {
    sessions: { handler, hello, counter: new HeardCounter(), budget: new SessionBudget() },
    control: {
      getMap: async () => ({ map, loads: [], counter: 1, wallMs: 0, version: "" }),
      follow: async () => ({ map, number: 1, diskId: "" }),
      scrub: () => Promise.reject(REFUSAL),
      repair: () => Promise.reject(REFUSAL),
      purge: () => Promise.reject(REFUSAL),
    },
  };
  const { host, port } = parseAddress(http);
  const web = startHttpServer(runtime, { host, port, ...services, metrics: () => "", gate });
  const server = new GrpcServer(runtime, { host, port: parseAddress(grpc).port, ...services, http: `:${port}`, gate });
  await server.start();
  return {
    stop: () => {
      web.stop();
      server.stop();
    },
  };
}
