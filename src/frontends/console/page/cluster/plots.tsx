/** The load of the last 15 minutes: one quantity in each plot, with a common cursor, and vertical lines at events. */

import { useEffect, useRef, useState } from "preact/hooks";
import { nodeName } from "../../../../core/base/ids.ts";
import { formatCount } from "../../../../core/base/units.ts";
import { chartSvg, type Frame } from "../../../../core/views/chart.ts";
import type { ClusterEvent, HistoryReply, Series } from "../../../../core/wire/generated/messages.ts";
import { Loaded } from "../common/loaded.tsx";
import { ask, type Query, useAnswer } from "../common/server.ts";
import { timeOfDay } from "../common/times.ts";

const SPAN_MS = 15 * 60_000;
/** The SuperNode has a new value every five seconds. */
const AGAIN_MS = 5_000;
/** The frame of each plot. Its width depends on the window. */
const FRAME = { height: 116, left: 44, right: 18, top: 12, bottom: 22, rows: 3 } as const;
/** The width of a time label below a plot, in pixels. */
const TIME_WIDTH = 76;

interface Quantity {
  readonly title: string;
  readonly unit: string;
  /** Shown if there is no value. */
  readonly none?: string;
  /** Returns null if the step has no value, which leaves a gap in the line. */
  readonly valueIn: (series: Series, step: number, stepMs: number) => number | null;
}

const milliseconds = (us: number | undefined): number | null => (us ? us / 1_000 : null);
const perSecond = (count: number | undefined, stepMs: number): number => ((count ?? 0) * 1_000) / stepMs;

const QUANTITIES: readonly Quantity[] = [
  { title: "Reads", unit: "/s", valueIn: ({ reads }, step, stepMs) => perSecond(reads[step], stepMs) },
  { title: "Writes", unit: "/s", valueIn: ({ writes }, step, stepMs) => perSecond(writes[step], stepMs) },
  {
    title: "p99 read latency (ms)",
    unit: " ms",
    none: "no reads",
    valueIn: ({ readP99Us }, step) => milliseconds(readP99Us[step]),
  },
  {
    title: "p99 write latency (ms)",
    unit: " ms",
    none: "no writes",
    valueIn: ({ writeP99Us }, step) => milliseconds(writeP99Us[step]),
  },
];

/** The plots of the whole cluster, or of one DataNode, as in `dn-3`. */
export function Plots({ node = "" }: { readonly node?: string }) {
  const query: Query = { spanMs: SPAN_MS, ...(node === "" ? {} : { nodes: "yes" }) };
  const look = () => Promise.all([ask<HistoryReply>("history", query), ask<readonly ClusterEvent[]>("events")]);
  const reading = useAnswer(node, look, AGAIN_MS);
  // The element keeps a stale answer from fading the rest of the page.
  return (
    <div>
      <Loaded from={reading} doing="Loading the plots">
        {([history, events]) => <PlotGrid {...{ node, history, events }} />}
      </Loaded>
    </div>
  );
}

interface GridProps {
  readonly node: string;
  readonly history: HistoryReply;
  readonly events: readonly ClusterEvent[];
}

function PlotGrid({ node, history, events }: GridProps) {
  /** The step under the cursor, which all plots share. */
  const [pointed, point] = useState<number | null>(null);
  const series = history.series.find((one) => (one.node === 0 ? "" : nodeName(one.node)) === node);
  if (series === undefined || series.reads.length === 0) return <p class="soft">No load has been measured yet.</p>;
  const { stepMs, endMs } = history;
  const ages = series.reads.map((_, step) => (-(series.reads.length - 1 - step) * stepMs) / 1_000);
  const marks = events
    .filter(({ kind, atMs }) => MARKED.includes(kind) && atMs < endMs && (atMs - endMs) / 1_000 > (ages[0] ?? 0))
    .map((event) => ({
      x: (event.atMs - endMs) / 1_000,
      name: event.kind === "node-down" ? `${nodeName(event.node)} down` : "",
    }));
  return (
    <section class="plots" aria-label="The last 15 minutes">
      {QUANTITIES.map(({ valueIn, ...quantity }) => {
        const values = ages.map((_, step) => valueIn(series, step, stepMs));
        return <Plot key={quantity.title} {...quantity} {...{ ages, values, endMs, marks, pointed, point }} />;
      })}
    </section>
  );
}

/** Kinds of events (cluster/health/event.ts) that explain what a plot shows. */
const MARKED = ["node-down", "files-unavailable", "quorum-changing"];

interface PlotProps extends Omit<Quantity, "valueIn"> {
  /** The times of the values, in seconds before `endMs`, as negative numbers. */
  readonly ages: readonly number[];
  readonly values: readonly (number | null)[];
  readonly endMs: number;
  readonly marks: readonly { readonly x: number; readonly name: string }[];
  readonly pointed: number | null;
  readonly point: (step: number | null) => void;
}

function Plot({ title, unit, none = "none", ages, values, endMs, marks, pointed, point }: PlotProps) {
  const place = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useEffect(() => {
    const { current } = place;
    if (current === null) return undefined;
    const resized = new ResizeObserver(() => setWidth(current.clientWidth));
    resized.observe(current);
    return () => resized.disconnect();
  }, []);
  const shown = values.at(pointed ?? -1) ?? null;
  const words = shown === null ? none : `${amount(shown)}${unit}`;
  const when = pointed === null ? "" : `, ${timeOfDay(endMs + (ages[pointed] ?? 0) * 1_000)}`;
  const points = ages.map((age, step) => [age, values[step] ?? null] as const);
  const chart = {
    title: `${title}: ${words}${when}`,
    x: { label: "", scale: "age" },
    y: { label: "", scale: "linear" },
    lines: [{ name: title, colour: 0, points }],
    events: marks,
    cursor: pointed === null ? null : (ages[pointed] ?? null),
  } as const;
  const frame: Frame = { ...FRAME, width, columns: 1 + (width - FRAME.left - FRAME.right) / TIME_WIDTH };
  const follow = ({ offsetX }: PointerEvent) => {
    const share = (offsetX - frame.left) / (width - frame.left - frame.right);
    point(Math.max(0, Math.min(ages.length - 1, Math.round(share * (ages.length - 1)))));
  };
  return (
    <figure class="plot">
      <figcaption>
        {title}
        {when} <strong>{words}</strong>
      </figcaption>
      <div
        ref={place}
        class="chart"
        onPointerMove={follow}
        onPointerLeave={() => point(null)}
        // chartSvg escapes all text.
        dangerouslySetInnerHTML={{ __html: width === 0 ? "" : chartSvg(chart, frame) }}
      />
    </figure>
  );
}

function amount(value: number): string {
  return value >= 10 || value === 0 ? formatCount(Math.round(value)) : value.toFixed(1);
}
