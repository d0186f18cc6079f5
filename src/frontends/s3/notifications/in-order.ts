/**
 * Processes the events of a watch concurrently, but those of one file in order. Tracks the position up to which all events are
 * done, so that resuming from there misses nothing.
 */

interface Begun {
  readonly position: string;
  readonly atMs: number | undefined;
  isDone: boolean;
}

/** At least this many events may be in progress, so that reading them overlaps with sending. */
const BEGUN_MIN = 64;

export class InOrder {
  readonly #begun: Begun[] = [];
  /** For each file, the last event in progress. */
  readonly #last = new Map<string, Promise<void>>();
  readonly #signal: AbortSignal;
  /** The most events from the oldest unfinished one to the newest. More would use memory without being faster. */
  readonly #begunMax: number;
  #position: string;
  #hasRoom = (): void => {};

  /**
   * `position`: where the watch begins. `signal`: once it is aborted, nothing more has to be done. `width`: how many events the
   * receiver takes at a time.
   */
  constructor(position: string, signal: AbortSignal, width = 0) {
    this.#begunMax = Math.max(width, BEGUN_MIN);
    this.#position = position;
    this.#signal = signal;
    signal.addEventListener("abort", () => this.#hasRoom(), { once: true });
  }

  /** Everything before this position is done. */
  get position(): string {
    return this.#position;
  }

  /** The time of the oldest event that is not done. Undefined: no event is waiting. */
  get oldestMs(): number | undefined {
    return this.#begun[0]?.atMs;
  }

  /**
   * Resolves when there is room for the next event. `path` and `atMs`: undefined if the event is not about a file. `work`:
   * returns whether the event is done. It must not reject.
   */
  async add(position: string, path = "", atMs?: number, work = () => Promise.resolve(true)): Promise<void> {
    const event: Begun = { position, atMs, isDone: false };
    this.#begun.push(event);
    const own = (this.#last.get(path) ?? Promise.resolve()).then(work).then((isDone) => {
      event.isDone = isDone;
      if (this.#last.get(path) === own) this.#last.delete(path);
      this.#advance();
    });
    this.#last.set(path, own);
    if (this.#begun.length >= this.#begunMax && !this.#signal.aborted)
      await new Promise<void>((resolve) => {
        this.#hasRoom = resolve;
      });
  }

  /** Resolves when no work is in progress. */
  async settled(): Promise<void> {
    await Promise.all(this.#last.values());
  }

  #advance(): void {
    for (let [oldest] = this.#begun; oldest?.isDone; [oldest] = this.#begun) {
      this.#position = oldest.position;
      this.#begun.shift();
    }
    if (this.#begun.length < this.#begunMax) this.#hasRoom();
  }
}
