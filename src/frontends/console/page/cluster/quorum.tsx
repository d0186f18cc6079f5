import { useState } from "preact/hooks";
import { shellCommand } from "../../../../core/base/shell.ts";
import { formatCopies, formatDuration, formatFiles, formatMany, formatSize } from "../../../../core/base/units.ts";
import { parseQuorumSpec } from "../../../../core/cluster/quorum/quorum-spec.ts";
import { REPLICAS_MAX } from "../../../../core/limits.ts";
import type { Quorum, QuorumEffects, QuorumPreview, QuorumTimes, Status } from "../../models/model.ts";
import { Loaded } from "../common/loaded.tsx";
import { Failure } from "../common/notice.tsx";
import { Command, Sentence } from "../common/parts.tsx";
import { ask, useAnswer } from "../common/server.ts";
import { when } from "../common/times.ts";
import { Race, type Runner } from "./race.tsx";

const AGAIN_MS = 5_000;

/** The preview of a change is a dry run at the leader, so it is repeated less often. */
const PREVIEW_AGAIN_MS = 30_000;
const PRESETS = ["majority", "read-optimized", "write-optimized"];

export function QuorumView({ status: { quorum: now, nextQuorum, moves, headline, nodes } }: { readonly status: Status }) {
  // Until the user chooses another one, the page follows the quorum in force.
  const [own, choose] = useState<Quorum>();
  const chosen = own ?? { n: now.n, w: now.w, r: now.r };
  const { n, w, r } = chosen;
  const timesNow = useTimes(now.n);
  const timesThen = useTimes(n === now.n ? undefined : n);
  const times = n === now.n ? timesNow : timesThen;
  const isSound = w + r > n;
  const isChanged = !isSame(chosen, now) || nextQuorum !== null;
  const preview = useAnswer(
    JSON.stringify([n, w, r, now, nextQuorum, headline.sentence]),
    () => ask<QuorumPreview>("quorum", { n, w, r }),
    isChanged ? PREVIEW_AGAIN_MS : AGAIN_MS,
  );
  const preset = (name: string): Quorum => parseQuorumSpec(`${name},n=${n}`);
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
          {now.sinceMs !== null && `In effect since ${when(now.sinceMs)}: ${specOf(now)}.`}
          {now.sinceMs === null && nextQuorum === null && "This quorum is not in effect everywhere yet."}
        </p>
        {nextQuorum && (
          <p class="banner warning">
            The quorum is still {specOf(now)}.{" "}
            <Sentence>
              {moves?.waitsFor.length
                ? `The change to ${specOf(nextQuorum)} waits: ${moves.waitsFor.join("; ")}.`
                : `The change to ${specOf(nextQuorum)} has not finished yet.`}
            </Sentence>
          </p>
        )}
      </header>
      <div class="choose">
        <section class="chosen">
          <div class="row">
            {PRESETS.map((name) => (
              <button type="button" key={name} aria-pressed={isSame(preset(name), chosen)} onClick={() => choose(preset(name))}>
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
      <Loaded from={preview} doing="Checking">
        {({ current, selected, ...change }) => (
          <>
            <Consequences
              current={{ ...now, ...current, times: timesNow }}
              selected={selected && { ...chosen, ...selected, times }}
            />
            {isChanged && isSound && <Plan quorum={chosen} isCurrent={isSame(chosen, now)} {...change} />}
          </>
        )}
      </Loaded>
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
      <p class="soft">Estimated from the requests of the last minute. Without any, or with too few nodes, it is unknown.</p>
    </section>
  );
}

function specOf({ n, w, r }: Quorum): string {
  return `n=${n},w=${w},r=${r}`;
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
        <button
          type="button"
          data-repeatable
          aria-label={`${label}: fewer`}
          disabled={value <= 1}
          onClick={() => onChange(value - 1)}
        >
          −
        </button>
        <output>{value}</output>
        <button
          type="button"
          data-repeatable
          aria-label={`${label}: more`}
          disabled={value >= most}
          onClick={() => onChange(value + 1)}
        >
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

interface Column extends Quorum, QuorumEffects {
  readonly times: QuorumTimes | undefined;
}

function formatTolerated(count: number): string {
  if (count < 0) return "some fail already";
  return count === 0 ? "no further failure" : formatMany(count, "node failure");
}

function formatKnown(value: number | null, format: (value: number) => string): string {
  return value === null ? "unknown" : format(value);
}

const EFFECTS: Readonly<Record<string, (column: Column) => string>> = {
  "Reads tolerate": ({ readsTolerate }) => formatTolerated(readsTolerate),
  "Writes tolerate": ({ writesTolerate }) => formatTolerated(writesTolerate),
  "Disks that may fail": ({ tolerance: { disks } }) =>
    `${Math.max(0, disks.reads)} for reads, ${Math.max(0, disks.writes)} for writes, ${Math.max(0, disks.loss)} without loss`,
  "A write is acknowledged with": ({ w }) => formatCopies(w),
  "Estimated write latency": (column) => formatKnown(writeMs(column.times, column), formatDuration),
  "Estimated read latency": (column) => formatKnown(readMs(column.times, column), formatDuration),
  "Used on all disks": ({ diskBytes }) => formatKnown(diskBytes, formatSize),
};

function Consequences({ current, selected }: { readonly current: Column; readonly selected: Column | undefined }) {
  return (
    <div class="scroll">
      <table class="compare">
        <thead>
          <tr>
            <th>Effect</th>
            <th>Current</th>
            {selected && <th>Selected</th>}
          </tr>
        </thead>
        <tbody>
          {Object.entries(EFFECTS).map(([title, words]) => (
            <tr key={title}>
              <td>{title}</td>
              <td>{words(current)}</td>
              {selected && <td class={words(current) === words(selected) ? "soft" : "changed"}>{words(selected)}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

interface PlanProps extends Pick<QuorumPreview, "plan" | "warning"> {
  readonly quorum: Quorum;
  /** The quorum is in force, so setting it takes back an unfinished change. */
  readonly isCurrent: boolean;
}

/** The cost of the quorum change and its command, or why the cluster would refuse it. */
function Plan({ quorum: { n, w, r }, isCurrent, plan, warning }: PlanProps) {
  // The preview can be newer than the status. It has neither if the quorum has come into force meanwhile.
  if (plan === undefined && warning === undefined) return null;
  const action = isCurrent ? "Take the change back" : "Apply this quorum";
  return (
    <section>
      <h2>{plan === undefined ? "This quorum would be refused" : action}</h2>
      <Failure>{warning}</Failure>
      {plan !== undefined && (
        <>
          <p class="soft">
            The change would check {formatFiles(plan.files)}, and copy about {formatSize(plan.sizeBytes)}.{" "}
            {plan.waitsFor.length === 0 &&
              plan.aboutMs > 0 &&
              `That takes roughly ${formatDuration(plan.aboutMs)}, and interrupts no requests.`}
          </p>
          {plan.waitsFor.length > 0 && (
            <p class="banner warning">
              The change cannot finish now: <Sentence>{plan.waitsFor.join("; ")}</Sentence>.
            </p>
          )}
          <Command>{shellCommand`qdfs quorum set n=${n},w=${w},r=${r}`}</Command>
        </>
      )}
    </section>
  );
}
