/** qdfs or MinIO as one server with several modelled disks, of which the last can be replaced by an empty one. */
import { existsSync, readdirSync, readFileSync, rmSync, statfsSync, statSync } from "node:fs";
import { join } from "node:path";
import { RESERVE_FILE } from "../../../adapters/storage/files/reserve.ts";
import { assert } from "../../../core/base/errors.ts";
import { planProtection } from "../../../core/cluster/capacity/protection.ts";
import { formatCode } from "../../../core/cluster/capacity/storage.ts";
import { formatQuorumSpec } from "../../../core/cluster/quorum/quorum-spec.ts";
import { freePort } from "../../free-port.ts";
import { BINARY } from "../../repository.ts";
import { runCommand } from "../../run-command.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import type { DiskModel } from "../disks/model.ts";
import { mountDisk } from "../disks/mount.ts";
import { evictFromCache, flushFileSystem } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { FIRST_KEY, openS3, ROOT_KEY, type S3Client } from "../s3-client.ts";
import type { Scratch } from "../scratch.ts";
import { say } from "../section.ts";
import { eventually, type Setup, waitUntil } from "../store.ts";
import { MINIO, WITHOUT_SCANNER } from "./minio.ts";

const REPLACE_MS = 60 * 60_000;
/** Besides its first port, a server uses those of the SuperNode's HTTP, the machine, up to twelve DataNodes, and their HTTP. */
export const PORT_OFFSETS = [80, 100, ...Array.from({ length: 12 }, (_, index) => [101 + index, 181 + index]).flat()];
const COMMAND_POLL_MS = 1000;
/** With an erasure code, qdfs replaces the copies of small objects by shards within this time after their puts. */
export const THINNING_MS = 8_000;

/** Undefined stands for whole copies. */
export type Code = Readonly<Record<"k" | "m", number>> | undefined;

interface Server {
  readonly daemon: Daemon;
  readonly client: S3Client;
  readonly disks: readonly DiskModel[];
  /** The space that data takes on the last disk. */
  storedBytes(): number;
  /** Empties the last disk of the stopped server, drops the others from the page cache, and starts the server. */
  startWithEmptyDisk(): Promise<void>;
}

export interface ServerWithDisks extends Server {
  readonly name: "qdfs" | "MinIO";
  /** Resolves when the stored objects have their final layout, in which each disk holds this many bytes. */
  settle?(bytesPerDisk: number): Promise<void>;
  /** Runs the command that rebuilds the empty disk. MinIO needs none. */
  replace?(): Promise<void>;
}

/**
 * `code` must be the default for k+m disks, and three disks get copies. There is no spare, so a new disk receives everything that
 * the lost one held.
 */
export async function startQdfsWithDisks({ setupOf, cleanup }: Scratch, code: Code): Promise<ServerWithDisks> {
  const [setup, port] = [setupOf("qdfs", BINARY, cleanup), await freePort(PORT_OFFSETS)];
  const server = await start(setup, code ? code.k + code.m : 3, ["--no-console", "--port", String(port)], ROOT_KEY);
  const command = (...args: readonly string[]): Promise<string> => askServer(setup, ...args);
  let lost = "";
  return {
    ...server,
    name: "qdfs",
    settle: (bytesPerDisk) =>
      waitUntil("the encoding", COMMAND_POLL_MS, async () => {
        if (code === undefined) return true;
        const { settled, status } = JSON.parse(await command("storage"));
        return settled && status?.shardBytes >= server.disks.length * bytesPerDisk;
      }),
    startWithEmptyDisk: async () => {
      lost = nodeIn(directoryOf(setup, server.disks.length));
      await server.startWithEmptyDisk();
      // The replacement is refused until the other DataNodes have reported their shards.
      const isSafe = async () => JSON.parse(await eventually(() => command("replace", "--dry-run", lost))).shardLoss === null;
      await waitUntil("the reports of the DataNodes", COMMAND_POLL_MS, isSafe);
    },
    replace: async () => void (await command("replace", lost)),
  };
}

/** Runs a command against the qdfs server, and resolves with its JSON output. */
async function askServer(setup: Setup, ...args: readonly string[]): Promise<string> {
  const env = { HOME: setup.logDir, QDFS_SERVER_DIR: directoryOf(setup, 1) };
  const { exit, stdout, stderr } = await runCommand(BINARY, [...args, "--json"], { env, timeoutMs: REPLACE_MS });
  if (exit !== 0) throw new Error(`qdfs ${args.join(" ")} has failed: ${stderr.slice(-600)}`);
  return stdout.toString();
}

/** MinIO stores whole copies only on two drives. */
export async function startMinioWithDisks({ setupOf, cleanup }: Scratch, code: Code): Promise<ServerWithDisks> {
  const setup = setupOf("MinIO", await executableOf(MINIO, say), cleanup);
  const { k, m } = code ?? { k: 1, m: 1 };
  return { name: "MinIO", ...(await start(setup, k + m, [], { ...WITHOUT_SCANNER, MINIO_STORAGE_CLASS_STANDARD: `EC:${m}` })) };
}

async function start(setup: Setup, count: number, flags: readonly string[], variables: Record<string, string>): Promise<Server> {
  const paths = Array.from({ length: count }, (_, index) => directoryOf(setup, index + 1));
  const disks: DiskModel[] = [];
  for (const path of paths) {
    disks.push(await mountDisk(path, setup.cleanup));
    empty(path);
  }
  const lastPath = directoryOf(setup, count);
  const address = await freeAddress();
  const daemon = new Daemon(setup, "server", ["server", "--address", address, ...flags, ...paths], variables);
  const client = await openS3(address);
  const startWithEmptyDisk = async (): Promise<void> => {
    empty(lastPath);
    for (const path of paths) {
      await flushFileSystem(path);
      evictFromCache(path);
    }
    await flushFileSystem(setup.dataDir);
    await daemon.restart();
    await eventually(() => client.download(FIRST_KEY));
  };
  return { daemon, client, disks, storedBytes: () => storedBytesOn(lastPath), startWithEmptyDisk };
}

/** The layout that a start without flags chooses for so many disks. Directories of one file system would keep three copies. */
export function defaultStorageFlags(disks: number, machines = 1): readonly string[] {
  const { codes, quorum } = planProtection(
    Array.from({ length: disks }, (_, index) => ({ hostId: `machine-${index % machines}` })),
  );
  return codes[0] ? ["--storage", formatCode(codes[0]), "--quorum", formatQuorumSpec(quorum)] : [];
}

export function directoryOf({ dataDir }: Setup, number: number): string {
  return join(dataDir, `disk${number}`);
}

function empty(directory: string): void {
  for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
}

function dataNodeFiles(directory: string, name: string): readonly string[] {
  return readdirSync(directory)
    .flatMap((entry) => (/^dn/.test(entry) ? join(directory, entry, name) : []))
    .filter(existsSync);
}

function nodeIn(directory: string): string {
  const [identity] = dataNodeFiles(directory, "identity.json");
  assert(identity !== undefined, "each disk has a DataNode");
  return `dn-${JSON.parse(readFileSync(identity, "utf8")).node}`;
}

/** The reserve is read last, so that it never counts as data while it is being allocated. */
function storedBytesOn(directory: string): number {
  const { blocks, bfree, bsize } = statfsSync(directory);
  return dataNodeFiles(directory, RESERVE_FILE).reduce(
    (rest, file) => rest - 512 * statSync(file).blocks,
    (blocks - bfree) * bsize,
  );
}
