/** The Prometheus exposition format, as /metrics serves it. */
import { BUCKETS, floorOf, type Histogram } from "./histogram.ts";

/** Labels as in `{node="dn-1"}`, or `""`, and a value. */
export type Sample = readonly [labels: string, value: number];

/** One metric with its values. It is a counter if its name ends in `_total`, as Prometheus demands, and a gauge otherwise. */
export function metric(name: string, help: string, samples: readonly Sample[]): string {
  return family(name, help, name.endsWith("_total") ? "counter" : "gauge", samples);
}

/** Any text as the value of a label, with its quotes. */
export function labelValue(text: string): string {
  return `"${text.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}

/** Histograms with the same name. The labels are as in `kind="read"`, or `""`. */
export type Series = readonly (readonly [labels: string, histogram: Histogram])[];

const MS_PER_SEC = 1_000;
/** The bucket bounds for durations, in ms. They range from an in-memory lookup to an operation's timeout. */
const DURATIONS = doublings(1 / 8, 32_768);
const AMOUNTS = doublings(1, 4_096);

/** Histograms of durations in ms. Prometheus wants seconds. */
export function durations(name: string, help: string, series: Series): string {
  return histograms(name, help, series, DURATIONS, MS_PER_SEC);
}

/** Histograms of numbers of things. */
export function amounts(name: string, help: string, series: Series): string {
  return histograms(name, help, series, AMOUNTS, 1);
}

function histograms(name: string, help: string, series: Series, bounds: ReadonlySet<number>, divisor: number): string {
  const samples = series.flatMap(([labels, { counts, sum }]): readonly Sample[] => {
    const prefix = labels === "" ? "" : `${labels},`;
    const buckets: Sample[] = [];
    let total = 0;
    for (let bucket = 0; bucket < BUCKETS; bucket += 1) {
      total += counts[bucket] ?? 0;
      const bound = floorOf(bucket + 1);
      if (bounds.has(bound)) buckets.push([`_bucket{${prefix}le="${bound / divisor}"}`, total]);
    }
    const own = labels === "" ? "" : `{${labels}}`;
    return [...buckets, [`_bucket{${prefix}le="+Inf"}`, total], [`_sum${own}`, sum / divisor], [`_count${own}`, total]];
  });
  return family(name, help, "histogram", samples);
}

/** Few bounds are enough for Prometheus, which stores a series for each. They are also bounds of our own buckets. */
function doublings(from: number, to: number): ReadonlySet<number> {
  const bounds = new Set<number>();
  for (let bound = from; bound <= to; bound *= 2) bounds.add(bound);
  return bounds;
}

export function family(name: string, help: string, type: string, samples: readonly Sample[]): string {
  const lines = samples.map(([labels, value]) => `${name}${labels} ${value}\n`).join("");
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines}`;
}

/**
 * Joins the metrics of several processes. Each sample gets the label of its process, as in `server="dn-1"`. The samples of one
 * metric stay together under one HELP and one TYPE line, as the format demands.
 */
export function mergeExpositions(processes: readonly (readonly [label: string, text: string])[]): string {
  const families = new Map<string, { readonly comments: Map<string, string>; readonly samples: string[] }>();
  for (const [label, text] of processes) {
    let samples: string[] = [];
    for (const line of text.split("\n")) {
      const [, kind, name] = /^# (HELP|TYPE) (\w+)/.exec(line) ?? [];
      if (kind !== undefined && name !== undefined) {
        const family = families.get(name) ?? { comments: new Map(), samples: [] };
        families.set(name, family);
        family.comments.set(kind, line);
        samples = family.samples;
      } else if (/^\w/.test(line)) {
        samples.push(line.replace(/[{ ]/, (next) => (next === "{" ? `{${label},` : `{${label}} `)));
      }
    }
  }
  return [...families.values()].map(({ comments, samples }) => `${[...comments.values(), ...samples].join("\n")}\n`).join("");
}

/**
 * Adds up the metrics of several processes that act as one server. `unsummed` matches the metrics that cannot be added, which get
 * the value of the first process that has them.
 */
export function sumExpositions(texts: readonly string[], unsummed?: RegExp): string {
  const families = new Map<string, { readonly comments: string; readonly samples: Map<string, number> }>();
  for (const text of texts.flatMap(familiesIn)) {
    const [comments = "", name = ""] = /^# HELP (\w+).*\n.*\n/.exec(text) ?? [];
    if (families.has(name) && unsummed?.test(name)) continue;
    const family = families.get(name) ?? { comments, samples: new Map<string, number>() };
    families.set(name, family);
    for (const [, series = "", value] of text.matchAll(/(?<=\n)(\w[^\n]*) (\S+)(?=\n)/g))
      family.samples.set(series, (family.samples.get(series) ?? 0) + Number(value));
  }
  const lineOf = ([series, value]: Sample): string => `${series} ${value}\n`;
  return [...families.values()].map(({ comments, samples }) => comments + [...samples].map(lineOf).join("")).join("");
}

/** Replaces the values of these labels with their numbers, as in `bucket="#1"`. */
export function withNumberedLabels(text: string, labels: readonly string[], numberOf: (value: string) => number): string {
  const numbers = new Map<string, number>();
  return text.replace(/(?<=[{,])(\w+)="((?:[^"\\\n]|\\.)*)"/g, (pair: string, label: string, value: string) =>
    labels.includes(label) ? `${label}="#${numbers.getOrInsertComputed(value, numberOf)}"` : pair,
  );
}

/** Only the counters and histograms, which still count after their process has ended. */
export function withoutGauges(text: string): string {
  return familiesIn(text)
    .filter((family) => !/^# TYPE \w+ gauge$/m.test(family))
    .join("");
}

/** The text of each metric, from its HELP line to its last sample. */
function familiesIn(text: string): readonly string[] {
  return text === "" ? [] : text.split(/^(?=# HELP )/m);
}
