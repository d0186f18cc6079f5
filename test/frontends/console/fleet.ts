/**
 * Many DataNodes that are not there: small servers in this process, which join a real SuperNode, report to it, and answer as if
 * they held every file. So the page of a large cluster can be tried on a small machine.
 */

import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { openDataDir } from "../../../src/adapters/storage/data-dir.ts";
import { SqliteCatalogueStore } from "../../../src/adapters/storage/supernode/catalogue-store.ts";
import { HttpControlDialer } from "../../../src/adapters/transport/http/control.ts";
import { type HttpServer, startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import { SessionBudget } from "../../../src/adapters/transport/session/budget.ts";
import { NO_BYTES } from "../../../src/core/base/bytes.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { Histogram } from "../../../src/core/base/metrics/histogram.ts";
import { VERSION } from "../../../src/core/base/version.ts";
import { isNewerMap, partitionOf } from "../../../src/core/cluster/map/map.ts";
import { PARTITIONS } from "../../../src/core/limits.ts";
import type { ControlConnection, SessionHandler } from "../../../src/core/ports.ts";
import { ABSENT } from "../../../src/core/register/ballot.ts";
import { HeardCounter } from "../../../src/core/register/heard-counter.ts";
import type { CatalogueFile } from "../../../src/core/supernode-ports.ts";
import { mapCodec } from "../../../src/core/wire/codec.ts";
import { failureAnswer } from "../../../src/core/wire/failure.ts";
import { type AnswerBody, type ClusterMap, Kind, type RequestBody } from "../../../src/core/wire/generated/messages.ts";
import { ballot, head, heartbeat, joinRequest } from "../../supernode/scripted-cluster.ts";

const runtime = realRuntime("quiet");
const HOST = "127.0.0.1";
const HEARTBEAT_MS = 500;
const FILE_BYTES = 1_000;
/** Files that are stored in one transaction. */
const TOGETHER = 10_000;
const REFUSAL = new QdfsError("NOT_ALLOWED", "a simulated DataNode does not do this");

/** Makes the data directory of a SuperNode that lists these files. */
export function fillCatalogue(path: string, paths: Iterable<string>): void {
  const dataDir = openDataDir(path, "supernode", runtime.random);
  const catalogue = SqliteCatalogueStore.open(dataDir.file("catalogue.db"));
  let files: CatalogueFile[] = [];
  const store = (): void => {
    catalogue.apply({ files });
    files = [];
  };
  for (const path of paths) {
    files.push(fileAt(path));
    if (files.length === TOGETHER) store();
  }
  store();
  catalogue.close();
  dataDir.close();
}

const PARTITIONED = { partitions: Array.from({ length: PARTITIONS }, () => ({ number: 1, sets: [] })) };

function fileAt(path: string): CatalogueFile {
  return {
    path,
    ballot: ballot(1),
    partition: partitionOf(PARTITIONED, path),
    version: 1,
    tombstone: false,
    sizeBytes: FILE_BYTES,
    storedBytes: FILE_BYTES,
    oldVersions: 0,
    modifiedAtMs: 1_700_000_000_000,
    writtenAtMs: 1_700_000_000_000,
    by: "ann",
    checksum: "xxh3:0000000000000000",
    kind: Kind.FILE,
    etag: "",
  };
}

export class SimulatedFleet implements Disposable {
  readonly #superNode: ControlConnection;
  readonly #servers: HttpServer[] = [];
  readonly #times = new Histogram();
  #map: ClusterMap | undefined;
  #timer: ReturnType<typeof setInterval> | undefined;

  /** Resolves when so many DataNodes have joined. `superNode`: HOST:PORT. */
  static async join(superNode: string, count: number): Promise<SimulatedFleet> {
    const fleet = new SimulatedFleet(superNode);
    for (let index = 1; index <= count; index++) await fleet.#add(index);
    fleet.#timer = setInterval(() => void fleet.#report(), HEARTBEAT_MS);
    return fleet;
  }

  private constructor(superNode: string) {
    this.#superNode = new HttpControlDialer(runtime).connect(superNode);
  }

  async #add(index: number): Promise<void> {
    const diskId = `disk${index}`;
    const handler: SessionHandler = {
      hello: () => {},
      chosen: () => {},
      request: (body, answer) => void this.#answer(body, diskId).then(answer),
    };
    const getMap = async () => {
      const map = this.#map;
      if (map === undefined) throw REFUSAL;
      return { map, loads: [], counter: 1, wallMs: Date.now(), version: VERSION };
    };
    const bucketNames = async () => ({ names: [], more: false });
    const refuse = () => Promise.reject(REFUSAL);
    const server = startHttpServer(runtime, {
      host: HOST,
      port: 0,
      metrics: () => "",
      sessions: {
        handler,
        hello: () => ({ clusterId: this.#map?.clusterId ?? "", node: index, version: VERSION }),
        counter: new HeardCounter(),
        budget: new SessionBudget(),
      },
      control: { getMap, follow: refuse, scrub: refuse, repair: refuse, purge: refuse, bucketNames },
    });
    this.#servers.push(server);
    const { address } = server;
    const zone = `rack-${String.fromCharCode(97 + (index % 5))}`;
    const request = { ...joinRequest({ number: 0, diskId, grpc: address }), http: address, zone, version: VERSION };
    this.#map = (await this.#superNode.join(request)).map;
  }

  async #answer(body: RequestBody, diskId: string): Promise<AnswerBody> {
    const generation = this.#map?.generation ?? 1;
    if (body.changes) {
      await Bun.sleep(body.changes.waitMs);
      return { changes: { changes: [], diskId, current: 0, through: 0, generation } };
    }
    if (body.sequence) return { sequence: { diskId, current: 0, generation } };
    // No bucket has settings. The page reads them to mark what is public.
    if (body.read?.path.startsWith("bucket "))
      return { held: { ballot: ABSENT, head: NO_BYTES, chosen: false, content: NO_BYTES, contentHeld: false } };
    if (body.read) return { held: { ballot: ballot(1), head: HEAD, chosen: true, content: NO_BYTES, contentHeld: false } };
    if (!body.map) return failureAnswer(REFUSAL);
    this.#learn(mapCodec.decode(body.map.map ?? NO_BYTES));
    return { map: { ...body.map, map: NO_BYTES } };
  }

  #learn(map: ClusterMap | null): void {
    if (map !== null && (this.#map === undefined || isNewerMap(map, this.#map))) this.#map = map;
  }

  /** All DataNodes have some load, and know how quickly the others answer. */
  async #report(): Promise<void> {
    const { clusterId, generation, version, nodes } = this.#map ?? { nodes: [] };
    for (let read = 0; read < 5; read++) this.#times.observe(1 + read / 5);
    const counts = [...this.#times.counts];
    const reports = nodes.map(async ({ number }) => {
      const peers = nodes.map((peer) => ({
        number: peer.number,
        lookUpMs: 0.4,
        acceptMs: 1.5 + peer.number / 50,
        lookUpDeviationMs: 0.1,
        acceptDeviationMs: 0.3,
      }));
      const known = { clusterId, mapGeneration: generation, mapVersion: version };
      const more = { readTimes: counts, writeTimes: counts, version: VERSION, peers };
      this.#learn((await this.#superNode.heartbeat(heartbeat(number, { ...known, ...more }))).map);
    });
    await Promise.allSettled(reports); // the SuperNode may just have been stopped
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#superNode.close();
    for (const server of this.#servers) server.stop();
  }
}

const HEAD = head(1, FILE_BYTES);
