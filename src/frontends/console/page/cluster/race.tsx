/** A timeline of the replicas' answers, with a line at the moment when the quorum was reached. */

export interface Runner {
  readonly name: string;
  readonly place?: string;
  /** The time until the replica answered, or null if it did not. */
  readonly ms: number | null;
  readonly words: string;
}

interface RaceProps {
  readonly runners: readonly Runner[];
  /** The number of answers that make a quorum. */
  readonly need: number;
  /** The label of the line that marks the quorum. Undefined if there was none. */
  readonly done: string | undefined;
}

/** The slowest answer is drawn at two thirds of the width, which leaves room for its label. */
const ROOM = 1.5;

export function Race({ runners, need, done: doneText }: RaceProps) {
  const times = runners.flatMap(({ ms }) => (ms === null ? [] : [ms])).toSorted((a, b) => a - b);
  const done = doneText === undefined ? undefined : times[need - 1];
  const whole = (times.at(-1) ?? 1) * ROOM;
  const at = (ms: number): string => `${(ms / whole) * 100}%`;
  const labelFrom = (ms: number) => ({ left: at(ms), maxWidth: `calc(100% - ${at(ms)} - 10px)` });
  return (
    <div class="race">
      {runners.map(({ name, place, ms, words }) => (
        <div class={`lane ${ms !== null && done !== undefined && ms <= done ? "counts" : "late"}`} key={name}>
          <span class="node-name">
            {name} <small>{place}</small>
          </span>
          <span class="number">{ms === null ? "" : `${ms.toFixed(1)} ms`}</span>
          <span class="track">
            {ms !== null && <i style={{ width: at(ms) }} />}
            {ms !== null && <b style={{ left: at(ms) }} />}
            <span style={labelFrom(ms === null ? 0 : Math.max(ms, done ?? 0))} title={words}>
              {words}
            </span>
            {done !== undefined && <em style={{ left: at(done) }} />}
          </span>
        </div>
      ))}
      {done === undefined ? (
        <p>{need} must answer</p>
      ) : (
        <p style={{ width: at(done) }}>
          {doneText} after {done.toFixed(1)} ms
        </p>
      )}
    </div>
  );
}
