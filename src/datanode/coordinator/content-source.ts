/** Finds the inline bytes that a proposal must contain: on this replica, or on the next one that holds them. */
import { NO_BYTES } from "../../core/base/bytes.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { isOperatingFailure, messageOf, type QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { Tally } from "../../core/register/quorum.ts";
import type { Configuration, Version } from "../../core/wire/generated/messages.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";

export class ContentSource {
  readonly #replica: Replica;
  readonly #peers: Peers;

  constructor(replica: Replica, peers: Peers) {
    this.#replica = replica;
    this.#peers = peers;
  }

  /**
   * The verified inline bytes of a version.
   * @throws QdfsError QUORUM_UNAVAILABLE if no replica that answers holds an intact copy, or this replica's read error
   */
  async inlineBytes(path: Path, configuration: Configuration, version: Version): Promise<Uint8Array> {
    if (version.sizeBytes === 0) return NO_BYTES;
    let ownFailure: unknown;
    try {
      const own = this.#replica.content(path, version.operation.random);
      if (own !== undefined && checksumOf(own) === version.checksum) return own;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      ownFailure = error;
    }
    const found = await this.fromOthers(path, configuration, version);
    if ("error" in found) throw ownFailure ?? found.error;
    return found.bytes;
  }

  /**
   * Fetches the verified inline bytes from another replica. Empty content is returned without a request. The result `lost` means
   * that all other replicas answered, and none has an intact copy.
   */
  async fromOthers(
    path: Path,
    configuration: Configuration,
    version: Version,
  ): Promise<{ readonly bytes: Uint8Array } | { readonly lost: boolean; readonly error: QdfsError }> {
    const tally = new Tally(configuration, () => 1);
    const what = `the content of version ${version.version} of ${path}`;
    if (version.sizeBytes === 0) return { bytes: NO_BYTES };
    tally.no(this.#peers.self, "has no intact copy");
    let lost = true;
    for (const node of this.#peers.inOrder(replicasOf(configuration))) {
      if (node === this.#peers.self) continue;
      const found = await this.#fetch(node, path, configuration, version);
      if ("bytes" in found) return found;
      tally.no(node, found.cause);
      lost &&= found.answered;
    }
    return { lost, error: tally.unavailable(what) };
  }

  async #fetch(
    node: NodeNumber,
    path: Path,
    configuration: Configuration,
    version: Version,
  ): Promise<{ readonly bytes: Uint8Array } | { readonly cause: string; readonly answered: boolean }> {
    try {
      const request = { fetch: { path, random: version.operation.random } };
      const { fetched } = await this.#peers.call(node, configuration.number, request, QUORUM_TIMEOUT_MS);
      if (!fetched?.held) return { cause: "does not hold the bytes", answered: true };
      if (checksumOf(fetched.content) === version.checksum) return { bytes: fetched.content };
      return { cause: "holds damaged bytes", answered: true };
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return { cause: messageOf(error), answered: false };
    }
  }
}
