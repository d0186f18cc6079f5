import { useState } from "preact/hooks";
import { majorityOf } from "../../../../core/base/arithmetic.ts";
import { shellCommand } from "../../../../core/base/shell.ts";
import { formatCopies, formatDuration, formatFiles, formatMany, formatSize } from "../../../../core/base/units.ts";
import { REPLICAS_MAX } from "../../../../core/limits.ts";
import type { Quorum, QuorumPlan, QuorumTimes, Status } from "../../models/model.ts";
import { Command } from "../common/parts.tsx";
import { ask, useAnswer } from "../common/server.ts";
import { when } from "../common/times.ts";
import { Race, type Runner } from "./race.tsx";

const AGAIN_MS = 5_000;

/** The names are those that `qdfs quorum set` takes. */
const PRESETS: Readonly<Record<string, (n: number) => Quorum>> = {
  majority: (n) => ({ n, w: majorityOf(n), r: majorityOf(n) }),
  "read-optimized": (n) => ({ n, w: n, r: 1 }),
  "write-optimized": (n) => ({ n, w: 1, r: n }),
};

export function QuorumView({ status: { quorum: now, stored, nodes } }: { readonly status: Status }) {
  const [chosen, choose] = useState<Quorum>({ n: now.n, w: now.w, r: now.r });
  const { n, w, r } = chosen;
  const timesNow = useTimes(now.n);
  const timesThen = useTimes(n === now.n ? undefined : n);
  const times = n === now.n ? timesNow : timesThen;
  const isSound = w + r > n;
  const isChanged = !isSame(chosen, now);
  const change = (some: Partial<Quorum>): void => {
    const next = { ...chosen, ...some };
    choose({ n: next.n, w: Math.min(next.w, next.n), r: Math.min(next.r, next.n) });
  };
  return (
    <>
      <header>
        <h1>Quorum</h1>
        <p class="soft">
          How many copies each file has, how many of them a write waits for, and how many a read asks.{" "}
          {now.sinceMs === null ? "This quorum is not in effect everywhere yet." : `In effect since ${when(now.sinceMs)}.`}
        </p>
      </header>
      <div class="choose">
        <section class="chosen">
          <div class="row">
            {Object.entries(PRESETS).map(([name, preset]) => (
              <button type="button" key={name} aria-pressed={isSame(preset(n), chosen)} onClick={() => choose(preset(n))}>
                {name}
              </button>
            ))}
          </div>
          <div>
            <Stepper
              label="Replication factor"
              short="N"
              value={n}
              most={Math.min(REPLICAS_MAX, Math.max(nodes.length, now.n))}
              onChange={(value) => change({ n: value })}
            />
            <Stepper label="Write quorum" short="W" value={w} most={n} onChange={(value) => change({ w: value })} />
            <Stepper label="Read quorum" short="R" value={r} most={n} onChange={(value) => change({ r: value })} />
          </div>
          <Overlap quorum={chosen} />
          {isSound ? (
            <p class="soft">
              Every write quorum of {w} and every read quorum of {r} share at least {formatCopies(w + r - n)}, so a read always
              sees the newest write.
            </p>
          ) : (
            <p class="banner critical" role="status">
              {w} + {r} is not more than {n}: a read could miss the newest write. Raise W or R.
            </p>
          )}
        </section>
        {times !== undefined && <Races quorum={chosen} times={times} />}
      </div>
      <Consequences now={now} chosen={chosen} timesNow={timesNow} times={times} storedBytes={stored?.sizeBytes} />
      {isChanged && isSound && <Plan quorum={chosen} key={`${n} ${w} ${r}`} />}
    </>
  );
}

/** Estimated latencies with `n` copies, for every W and R. Without `n`, no request is sent. */
function useTimes(n?: number): QuorumTimes | undefined {
  const question = async () => (n === undefined ? undefined : await ask<QuorumTimes>("quorum-times", { n }));
  return useAnswer(`times ${n}`, question, AGAIN_MS).answer;
}

function readMs(times: QuorumTimes | undefined, { r }: Quorum): number | null {
  return times?.readMs[r - 1] ?? null;
}

function writeMs(times: QuorumTimes | undefined, { w, r }: Quorum): number | null {
  return times?.writeMs[r - 1]?.[w - 1] ?? null;
}

/** The time until 1, 2, … N replicas have answered, averaged over all files, because each file has its own replicas. */
function Races({ quorum, times }: { readonly quorum: Quorum; readonly times: QuorumTimes }) {
  const { n, w, r } = quorum;
  const counts = Array.from({ length: n }, (_, index) => index + 1);
  const runners = (msOf: (count: number) => number | null): readonly Runner[] =>
    counts.map((count) => ({ name: formatCopies(count), ms: msOf(count), words: msOf(count) === null ? "unknown" : "" }));
  return (
    <section class="races">
      <section>
        <h2>Write latency</h2>
        <Race runners={runners((count) => writeMs(times, { n, w: count, r }))} need={w} done="Durable" />
      </section>
      <section>
        <h2>Read latency</h2>
        <Race runners={runners((count) => readMs(times, { n, w, r: count }))} need={r} done="Answered" />
      </section>
      <p class="soft">Estimated from the current latencies between the nodes.</p>
    </section>
  );
}

function isSame(a: Quorum, b: Quorum): boolean {
  return a.n === b.n && a.w === b.w && a.r === b.r;
}

interface StepperProps {
  readonly label: string;
  readonly short: string;
  readonly value: number;
  readonly most: number;
  readonly onChange: (value: number) => void;
}

function Stepper({ label, short, value, most, onChange }: StepperProps) {
  return (
    <div class="stepper">
      <span>
        {label} <span class="soft">{short}</span>
      </span>
      <span class="row">
        <button type="button" aria-label={`${label}: fewer`} disabled={value <= 1} onClick={() => onChange(value - 1)}>
          −
        </button>
        <output>{value}</output>
        <button type="button" aria-label={`${label}: more`} disabled={value >= most} onClick={() => onChange(value + 1)}>
          +
        </button>
      </span>
    </div>
  );
}

/** The copies that a write reaches, from the left, and those that a read asks, from the right. */
function Overlap({ quorum: { n, w, r } }: { readonly quorum: Quorum }) {
  const copies = Array.from({ length: n }, (_, index) => index + 1);
  return (
    <div class="overlap" aria-hidden="true">
      <span class="read" style={{ gridColumn: `${n - r + 1} / ${n + 1}` }}>
        read
      </span>
      {copies.map((copy) => {
        const isShared = copy <= w && copy > n - r;
        return (
          <i class={isShared ? "both" : ""} key={copy}>
            {isShared ? "both" : ""}
          </i>
        );
      })}
      <span class="write" style={{ gridColumn: `1 / ${w + 1}` }}>
        write
      </span>
    </div>
  );
}

interface ConsequencesProps {
  readonly now: Quorum;
  readonly chosen: Quorum;
  /** The times with the current number of copies, and with the chosen number. */
  readonly timesNow: QuorumTimes | undefined;
  readonly times: QuorumTimes | undefined;
  readonly storedBytes: number | undefined;
}

function Consequences({ now, chosen, timesNow, times, storedBytes }: ConsequencesProps) {
  const timesOf = (quorum: Quorum) => (quorum === chosen ? times : timesNow);
  const about = (ms: number | null): string => (ms === null ? "unknown" : formatDuration(ms));
  const down = (count: number): string => (count === 0 ? "no node down" : `${formatMany(count, "node")} down`);
  const rows: readonly (readonly [title: string, words: (quorum: Quorum) => string])[] = [
    ["Reads tolerate", ({ n, r }) => down(n - r)],
    ["Writes tolerate", ({ n, w }) => down(n - w)],
    ["A write is acknowledged with", ({ w }) => formatCopies(w)],
    ["Estimated write latency", (quorum) => about(writeMs(timesOf(quorum), quorum))],
    ["Estimated read latency", (quorum) => about(readMs(timesOf(quorum), quorum))],
    ...(storedBytes === undefined
      ? []
      : [["Disk space for all copies", ({ n }: Quorum) => formatSize(n * storedBytes)] as const]),
  ];
  return (
    <div class="scroll">
      <table class="compare">
        <thead>
          <tr>
            <th>Effect</th>
            <th>Current</th>
            <th>Selected</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(([title, words]) => (
            <tr key={title}>
              <td>{title}</td>
              <td>{words(now)}</td>
              <td class={words(now) === words(chosen) ? "soft" : "changed"}>{words(chosen)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** The cost of the quorum change, from a dry run in the cluster. */
function Plan({ quorum: { n, w, r } }: { readonly quorum: Quorum }) {
  const { answer, failure } = useAnswer("plan", () => ask<QuorumPlan>("quorum", { n, w, r }));
  return (
    <section>
      <h2>Apply this quorum</h2>
      {answer !== undefined && (
        <p class="soft">
          The change would check {formatFiles(answer.files)}, and copy about {formatSize(answer.sizeBytes)}. That takes roughly{" "}
          {formatDuration(answer.aboutMs)}; the cluster keeps serving meanwhile.
        </p>
      )}
      {failure !== undefined && <p class="banner warning">{failure}</p>}
      <Command>{shellCommand`qdfs quorum set n=${n},w=${w},r=${r}`}</Command>
    </section>
  );
}
