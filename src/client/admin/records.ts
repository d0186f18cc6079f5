/** An administrator's operations on records that are damaged or lost, and that no replica can repair. */
import { codeOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { archivedName, checkedName, isInternalName } from "../../core/base/register-name.ts";
import { nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import type { ControlConnection } from "../../core/ports.ts";
import { isArchived } from "../../core/register/archived.ts";
import type { GiveUpReply, Head, NameEntry, Version } from "../../core/wire/generated/messages.ts";
import { upload } from "../chunks/upload.ts";
import { type ListingPorts, listedEntry } from "../files/listing.ts";
import type { PutPorts } from "../files/put.ts";
import { readStrong, settledAnew } from "../files/read.ts";
import type { Content } from "../types.ts";
import { repairAt, repairFile } from "./maintenance.ts";

export class Records {
  readonly #ports: PutPorts & ListingPorts;

  constructor(ports: PutPorts & ListingPorts) {
    this.#ports = ports;
  }

  /** Undefined if the file was never written, or was erased. */
  async head(path: Path): Promise<Head | undefined> {
    return (await readStrong(this.#ports, { path, version: 0, want: "head", budgetMs: this.#ports.holder.budgetMs })).head;
  }

  /** Whether the DataNodes lack a version that the listing shows both before and after the read. */
  async isMissing({ name, version, writtenAtMs }: NameEntry): Promise<boolean> {
    if (((await this.head(name))?.current.version ?? 0) >= version) return false;
    const listed = await listedEntry(this.#ports, name);
    return listed?.version === version && listed.writtenAtMs === writtenAtMs;
  }

  /**
   * Permanently replaces a record that is damaged on all replicas, or takes one out of the listing that none of them has.
   * @throws QdfsError QUORUM_UNAVAILABLE unless all replicas answer; ACCESS_DENIED
   */
  async giveUp(name: Path): Promise<GiveUpReply> {
    const ports = this.#ports;
    const path = checkedName(name);
    const reply = await this.#atReplica(path, (server) => server.giveUp({ path }));
    // This ends the alarms at once.
    const replicas = replicasOf(await ports.holder.configurationOf(path));
    await Promise.all(replicas.map((node) => repairAt(ports, node, [path])));
    const listed = reply.changed || isInternalName(path) ? undefined : await listedEntry(ports, path);
    if (listed === undefined || !(await this.isMissing(listed))) return reply;
    return { changed: true, version: (await settledAnew(ports, path, ports.holder.budgetMs)).current.version };
  }

  /** Stores the content of a version that the file's head lists, and its record too if that is lost. */
  async reinstate(path: Path, wanted: Version, content: Content): Promise<void> {
    const ports = this.#ports;
    const head = await this.head(path);
    const register = head && isArchived(head, wanted.version) ? archivedName(path, wanted.version) : path;
    // The DataNodes must have seen the damage themselves before they touch a locked version.
    if ((await this.head(register))?.current.version) await repairFile(ports, register);
    const request = { path, content, sizeHintBytes: wanted.sizeBytes, beforeChunks: async () => ({}) };
    const { sizeBytes, checksum, extents, inline } = await upload(ports, {
      ...request,
      signal: undefined,
      onProgress: undefined,
    });
    const version = { ...wanted, sizeBytes, checksum, extents };
    await this.#atReplica(path, (server) => server.reinstate({ path, version, content: inline }));
    await repairFile(ports, register);
  }

  /** Both calls may be repeated, so a replica that is down or refuses is passed over. */
  async #atReplica<T>(path: Path, call: (server: ControlConnection) => Promise<T>): Promise<T> {
    const { holder, router } = this.#ports;
    let failure: unknown;
    for (const node of router.writeOrder(replicasOf(await holder.configurationOf(path)))) {
      try {
        return await call(holder.server(nodeOf(holder.map, node).grpc));
      } catch (error) {
        if (!["CLUSTER_UNREACHABLE", "CONFIGURATION_STALE", "NOT_ALLOWED"].includes(codeOf(error) ?? "")) throw error;
        failure ??= error;
      }
    }
    throw failure;
  }
}
