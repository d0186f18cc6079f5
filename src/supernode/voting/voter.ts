/** The vote of this SuperNode (P25). It checks and writes in one step, and answers only when the vote is on the disk. */
import { codeOf } from "../../base/errors.ts";
import { promisedBy, withAccepted, withPromise } from "../../cluster/votes.ts";
import type { MapStore } from "../../supernode-ports.ts";
import type { ClusterMap, StoredVote, Term } from "../../wire/messages.ts";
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

  /** It accepts nothing below this term. */
  get promised(): Term {
    return promisedBy(this.#vote, this.#known.map);
  }

  get accepted(): ClusterMap | null {
    return this.#vote.accepted;
  }

  /** False: it has promised this term or a higher one. @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE */
  promise(term: Term): Promise<boolean> {
    return this.#change((vote) => withPromise(vote, this.#known.map, term));
  }

  /** False: it has promised a higher term, or holds a later map. @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE */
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
