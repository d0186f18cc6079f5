/** Finds the inline bytes that a proposal or a repair needs: whole on some replica, or in the shards of several (P77). */
import { NO_BYTES } from "../../core/base/bytes.ts";
import { isOperatingFailure, messageOf, type QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { Pieces } from "../../core/erasure/row-shard.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { Tally } from "../../core/register/quorum.ts";
import type { Configuration, Version } from "../../core/wire/generated/messages.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";

export interface NotFound {
  /** All other replicas have answered, and all intact pieces together do not give the content. */
  readonly lost: boolean;
  /** Some replica has a shard, so all replicas had the version once (P75). */
  readonly wasThin: boolean;
  readonly error: QdfsError;
  /** Why this replica's disk could not be read. */
  readonly ownFailure: unknown;
}

export class ContentSource {
  readonly #replica: Replica;
  readonly #peers: Peers;

  constructor(replica: Replica, peers: Peers) {
    this.#replica = replica;
    this.#peers = peers;
  }

  /**
   * The verified inline bytes of a version.
   * @throws QdfsError QUORUM_UNAVAILABLE if the replicas that answer have too few intact pieces, or this replica's read error
   */
  async inlineBytes(path: Path, configuration: Configuration, version: Version): Promise<Uint8Array> {
    const found = await this.find(path, configuration, version);
    if ("error" in found) throw found.ownFailure ?? found.error;
    return found.bytes;
  }

  /**
   * Like `inlineBytes`, but null if thin rows have lost too many shards, as after a restored snapshot or an accepted loss. The
   * head must then go on without the bytes, or its file could never be changed, and its partition never move (P77).
   */
  async bytesUnlessLost(path: Path, configuration: Configuration, version: Version): Promise<Uint8Array | null> {
    const found = await this.find(path, configuration, version);
    if ("bytes" in found) return found.bytes;
    if (found.lost && found.wasThin && found.ownFailure === undefined) return null;
    throw found.ownFailure ?? found.error;
  }

  /** Asks as few replicas as necessary, beginning with this one. */
  async find(path: Path, configuration: Configuration, version: Version): Promise<{ readonly bytes: Uint8Array } | NotFound> {
    if (version.sizeBytes === 0) return { bytes: NO_BYTES };
    const pieces = new Pieces(version);
    let ownFailure: unknown;
    try {
      const own = this.#replica.content(path, version.operation.random);
      if (own !== undefined) pieces.add(own);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      ownFailure = error;
    }
    return pieces.content ? { bytes: pieces.content } : await this.#fromOthers(path, configuration, version, pieces, ownFailure);
  }

  async #fromOthers(
    path: Path,
    configuration: Configuration,
    version: Version,
    pieces: Pieces,
    ownFailure: unknown,
  ): Promise<{ readonly bytes: Uint8Array } | NotFound> {
    const { self } = this.#peers;
    const tally = new Tally(configuration, () => 1);
    tally.no(self, pieces.hasShards ? ONLY_A_SHARD : "has no intact copy");
    let lost = true;
    const ask = async (node: NodeNumber): Promise<void> => {
      try {
        const request = { fetch: { path, random: version.operation.random } };
        const { fetched } = await this.#peers.call(node, configuration.number, request, QUORUM_TIMEOUT_MS);
        if (!fetched?.held) tally.no(node, "does not hold the bytes");
        else tally.no(node, pieces.add(fetched.content) ? ONLY_A_SHARD : "holds damaged bytes");
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        tally.no(node, messageOf(error));
        lost = false;
      }
    };
    const others = this.#peers.inOrder(replicasOf(configuration)).filter((node) => node !== self);
    while (others.length > 0) {
      await Promise.all(others.splice(0, pieces.lacking).map(ask));
      if (pieces.content) return { bytes: pieces.content };
    }
    const error = tally.unavailable(`the content of version ${version.version} of ${path}`);
    return { lost, wasThin: pieces.hasShards, error, ownFailure };
  }
}

const ONLY_A_SHARD = "holds only a shard";
