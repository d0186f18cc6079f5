/**
 * The persistent vote of this SuperNode (P25). Each change is checked and written atomically, and is durable before the reply.
 */
import { codeOf } from "../../core/base/errors.ts";
import { promisedBy, withAccepted, withPromise } from "../../core/cluster/map/votes.ts";
import type { MapStore } from "../../core/supernode-ports.ts";
import type { ClusterMap, StoredVote, Term } from "../../core/wire/generated/messages.ts";
import type { KnownMap } from "../membership/known-map.ts";

export class Voter {
  readonly #store: MapStore;
  readonly #known: KnownMap;
  readonly #onFatal: (error: unknown) => void;
  #vote: StoredVote;
  #last: Promise<unknown> = Promise.resolve();

  /** `onFatal` is called when the disk fails. */
  constructor(store: MapStore, known: KnownMap, onFatal: (error: unknown) => void) {
    this.#store = store;
    this.#known = known;
    this.#onFatal = onFatal;
    this.#vote = store.loadVote();
  }

  /** The highest term that this voter has promised. Proposals of lower terms are rejected. */
  get promised(): Term {
    return promisedBy(this.#vote, this.#known.map);
  }

  get accepted(): ClusterMap | null {
    return this.#vote.accepted;
  }

  /**
   * Promises a term. Returns false if this voter has already promised that term or a higher one.
   * @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE
   */
  promise(term: Term): Promise<boolean> {
    return this.#change((vote) => withPromise(vote, this.#known.map, term));
  }

  /**
   * Accepts a proposed map. Returns false if this voter has promised a higher term, or holds a later map.
   * @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE
   */
  accept(map: ClusterMap): Promise<boolean> {
    return this.#change((vote) => withAccepted(vote, this.#known.map, map));
  }

  #change(decide: (vote: StoredVote) => StoredVote | undefined): Promise<boolean> {
    const changed = this.#last.then(async () => {
      const next = decide(this.#vote);
      if (next === undefined) return false;
      if (next !== this.#vote) await this.#store.saveVote(next);
      this.#vote = next;
      return true;
    });
    this.#last = changed.catch((error: unknown) => {
      if (codeOf(error) !== "STORAGE_FULL") this.#onFatal(error); // the vote on disk is unknown now
    });
    return changed;
  }
}
