/** All metrics. They are found in the source, where each name is followed by its help text. */
import { type Block, code, escapeText, markdownTable, wrap } from "../markdown.ts";
import { productSources, type Source } from "./sources.ts";

/** The help text is a literal, or the constant `help` before it. */
const METRIC = /(?:(\w+)\(\s*)?"((?:qdfs|process)_[a-z\d_]+)",\s*(?:"((?:[^"\\]|\\.)*)"|help\b)/g;
const HELP = /const help =\s*"((?:[^"\\]|\\.)*)"/g;
const HISTOGRAMS = ["durations", "amounts"];

const SERVERS = [
  { title: "SuperNode", folder: "src/supernode/" },
  { title: "DataNode", folder: "src/datanode/" },
  { title: "SuperNode and DataNode", folder: "src/core/workers/" },
  { title: "S3 gateway", folder: "src/frontends/s3/" },
];

interface Metric {
  readonly file: string;
  readonly name: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly help: string;
}

export function metricsIn({ file, text }: Source): readonly Metric[] {
  return [...text.matchAll(METRIC)].map(({ 1: call = "", 2: name = "", 3: literal, index }) => ({
    file,
    name,
    type: HISTOGRAMS.includes(call) ? "histogram" : name.endsWith("_total") ? "counter" : "gauge",
    help: (literal ?? [...text.slice(0, index).matchAll(HELP)].at(-1)?.[1] ?? "").replaceAll('\\"', '"'),
  }));
}

export function metricsPage(): readonly Block[] {
  const metrics = productSources().flatMap(metricsIn);
  const table = (folder: string | undefined) =>
    markdownTable(
      ["metric", "type", "meaning"],
      metrics
        .filter(({ file }) => SERVERS.find((server) => file.startsWith(server.folder))?.folder === folder)
        .map(({ name, type, help }) => [code(name), type, escapeText(help)]),
    );
  return [
    ["# Metrics"],
    wrap("[Monitoring](../operations/monitoring.md#prometheus-and-grafana) says how to collect these metrics with Prometheus."),
    ...SERVERS.flatMap(({ title, folder }) => [[`## ${title}`], table(folder)]),
    ["## Every server"],
    table(undefined),
  ];
}
