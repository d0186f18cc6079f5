/** Asks every kind of report about the cluster, and reads its answer as a script or an operator would. */
import { isOperatingFailure } from "../../core/base/errors.ts";
import { diagnose, isHealthy } from "../../core/doctor/diagnose.ts";
import { observedHeadline, statusHeadline } from "../../core/doctor/headline.ts";
import { statusOf } from "../../frontends/console/cluster/status.ts";
import { Health } from "../../frontends/s3/health.ts";
import type { ReportPorts } from "./ports.ts";

/** Each level includes the earlier ones. `nothing`: the report says that something is wrong, or that it does not know. */
export const LEVELS = ["nothing", "readable", "writable", "healthy"] as const;
export type Level = (typeof LEVELS)[number];

export interface ReportedLevel {
  readonly source: string;
  /** What the report promises about all files. */
  readonly level: Level;
}

export async function claimsOf(ports: ReportPorts): Promise<readonly ReportedLevel[]> {
  const unlessFailing = (claims: Promise<readonly ReportedLevel[]>): Promise<readonly ReportedLevel[]> =>
    claims.catch((error: unknown) => {
      if (!isOperatingFailure(error)) throw error;
      return [];
    });
  return (await Promise.all([ofStatus, ofDoctor, ofHealthChecks, ofMetrics].map((ask) => unlessFailing(ask(ports))))).flat();
}

function levelOf(sentence: string): Level {
  if (sentence === "All files can be read and written.") return "healthy";
  return sentence.startsWith("All files can be read and written") ? "writable" : "nothing";
}

async function ofStatus({ client }: ReportPorts): Promise<readonly ReportedLevel[]> {
  const status = await client.status({ eventual: true, partitions: true });
  const { state } = status;
  const { sentence } = statusHeadline(await client.refreshMap(), status);
  return [
    { source: "the state of status", level: state === "ok" ? "healthy" : state === "degraded" ? "writable" : "nothing" },
    { source: "the first line of status and top", level: levelOf(sentence) },
  ];
}

/** No files are compared, because the console does not compare any either. */
async function ofDoctor({ client }: ReportPorts): Promise<readonly ReportedLevel[]> {
  const observations = await client.examine(0, 1);
  const { sentence } = observedHeadline(observations);
  return [
    { source: "the first line of doctor", level: levelOf(sentence) },
    ...(isHealthy(diagnose(observations)) ? [{ source: "the exit code of doctor", level: "healthy" } as const] : []),
    { source: "the web console", level: levelOf(statusOf(observations).headline.sentence) },
  ];
}

async function ofHealthChecks({ client, runtime }: ReportPorts): Promise<readonly ReportedLevel[]> {
  const health = new Health(client, runtime.clock, false);
  const ask = async (route: string, level: Level): Promise<ReportedLevel> => {
    const answer = await health.answer("GET", route, undefined);
    return { source: route, level: answer?.status === 200 ? level : "nothing" };
  };
  return await Promise.all([ask("/minio/health/cluster", "writable"), ask("/minio/health/cluster/read", "readable")]);
}

/** Lines of /metrics, and what they promise. */
const METRICS: readonly (readonly [RegExp, Level])[] = [
  [/^qdfs_cluster_ok 1$/m, "healthy"],
  [/^qdfs_(standby_)?cluster_available 1$/m, "writable"],
  [/state="unwritable"} 0\nqdfs_partitions{state="unreadable"} 0$/m, "writable"],
];

async function ofMetrics({ cluster }: ReportPorts): Promise<readonly ReportedLevel[]> {
  const ask = async (supernode: string): Promise<readonly ReportedLevel[]> => {
    const text = await cluster.metrics(supernode);
    if (text === undefined) return [];
    return [{ source: `the metrics of ${supernode}`, level: METRICS.find(([line]) => line.test(text))?.[1] ?? "nothing" }];
  };
  return (await Promise.all(cluster.supernodes.map(ask))).flat();
}
