/** An S3 client for the tests with machines. It remembers what it has stored, and compares every byte. */
import { expect } from "bun:test";
import { bytesOf, until } from "../support/harness.ts";
import { ROOT_KEY, type TestMachine } from "./machines.ts";

/** The bucket that the tests create with --bucket. */
export const BUCKET = "objects";
/** Objects in the head, in one chunk, and in several. */
const SIZES = [0, 900, 70_000, 300_000, 5_000_000];
const REQUEST_MS = 60_000;

export function presign(machine: TestMachine, name: string, method: "GET" | "PUT" = "GET", key = ROOT_KEY): string {
  const client = new Bun.S3Client({ endpoint: machine.s3, accessKeyId: key.accessKey, secretAccessKey: key.secretKey });
  return client.presign(name, { method, bucket: BUCKET });
}

/** The HTTP status, or 0 if nothing answers. */
export async function statusOf(url: string, init?: RequestInit): Promise<number> {
  try {
    const response = await fetch(url, { ...init, keepalive: false, signal: AbortSignal.timeout(REQUEST_MS) });
    await response.arrayBuffer();
    return response.status;
  } catch {
    return 0;
  }
}

export class StoredObjects {
  /** The size of each acknowledged object, by its number. */
  readonly #sizes = new Map<number, number>();
  #next = 1;

  /** Stores an object of each size. Every put must succeed. */
  async putSome(machine: TestMachine): Promise<void> {
    for (const sizeBytes of SIZES) expect(await this.#put(machine, sizeBytes)).toBe(200);
  }

  /** Stores up to `count` objects. Returns false as soon as one is refused for lack of space. */
  async putIfRoom(machine: TestMachine, count: number, sizeBytes: number): Promise<boolean> {
    for (let stored = 0; stored < count; stored += 1) {
      const status = await this.#put(machine, sizeBytes);
      if (status === 507) return false;
      expect(status).toBe(200);
    }
    return true;
  }

  /**
   * Writes through these machines in turn until it is stopped. A put may find its server down or starting, but any other failure
   * rejects `stop`, which returns the number of acknowledged puts.
   */
  keepWriting(machines: readonly TestMachine[]): { stop(): Promise<number> } {
    const statuses: number[] = [];
    let isOver = false;
    const writing = (async () => {
      for (let turn = 0; !isOver; turn += 1) {
        statuses.push(await this.#put(machines[turn % machines.length], SIZES[1 + ((turn % 7) % 3)]));
        await Bun.sleep(150);
      }
    })();
    return {
      stop: async () => {
        isOver = true;
        await writing;
        expect(statuses.filter((status) => ![0, 200, 503].includes(status))).toEqual([]);
        return statuses.filter((status) => status === 200).length;
      },
    };
  }

  /** Waits until the machine can read every file, and then reads all acknowledged objects through it. */
  async compare(machine: TestMachine): Promise<void> {
    // The check also fails without a SuperNode, which only listings need.
    const canRead = async (): Promise<boolean> => {
      const check = fetch(`${machine.s3}/minio/health/cluster/read`, {
        keepalive: false,
        signal: AbortSignal.timeout(REQUEST_MS),
      });
      return /^(ok|no SuperNode answers)/.test(await check.then((response) => response.text()).catch(() => ""));
    };
    await until(canRead, `${machine.name} can read`);
    expect(this.#sizes.size).toBeGreaterThan(0);
    for (const [number, sizeBytes] of [...this.#sizes]) {
      const response = await fetch(presign(machine, `object-${number}`), { keepalive: false });
      const isSame = Buffer.from(await response.arrayBuffer()).equals(bytesOf(sizeBytes, number));
      expect({ number, status: response.status, isSame }).toEqual({ number, status: 200, isSame: true });
    }
  }

  async #put(machine: TestMachine, sizeBytes: number): Promise<number> {
    const number = this.#next++;
    const status = await statusOf(presign(machine, `object-${number}`, "PUT"), {
      method: "PUT",
      body: bytesOf(sizeBytes, number),
    });
    if (status === 200) this.#sizes.set(number, sizeBytes);
    return status;
  }
}

/** Waits until the cluster is healthy with this many DataNodes, SuperNodes and copies, and nothing moves any more. */
export async function untilSettled(machine: TestMachine, dataNodes: number, superNodes = 3, copies = 3) {
  let last = "";
  const look = async () => {
    const { exit, stdout, stderr } = await machine.run(["status", "--json"]);
    last = `${stdout}${stderr}`;
    const status = exit === 0 ? JSON.parse(stdout.toString()) : undefined;
    const voters = status?.supernodes?.filter(({ votes, state }) => votes && state === "up").length || 1;
    const isWhole = status?.state === "ok" && status.nodes.length === dataNodes && voters === superNodes;
    return isWhole && status.quorum.n === copies && status.rebalance === null && status;
  };
  return await until(look, "", 240_000).catch(() => {
    throw new Error(`the cluster has not settled: ${last}`);
  });
}
