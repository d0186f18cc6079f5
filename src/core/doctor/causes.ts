/**
 * A DataNode that is down has several consequences, and each of them is a finding. Scripts get them all. People get one finding
 * for the cause, which lists the consequences.
 */

import { andList } from "../base/text.ts";
import { type DoctorFinding, SEVERITIES } from "./finding.ts";
import type { FindingKind } from "./kinds.ts";

const CAUSES = new Set<FindingKind>(["machine-down", "node-down", "node-unreachable", "disk-refused", "elsewhere"]);
const CONSEQUENCES = new Set<FindingKind>(["unwritable", "unreadable", "no-copy", "below-n", "exposed", "shards-kept"]);

/** `findings`: those of diagnose.ts, worst first. */
export function byCause(findings: readonly DoctorFinding[]): readonly DoctorFinding[] {
  const causes = findings.filter(({ kind }) => CAUSES.has(kind));
  const [first] = causes;
  if (first === undefined || findings[0]?.kind === "forked") return findings;
  const consequences = findings.filter(({ kind, isConsequence }) => isConsequence || CONSEQUENCES.has(kind));
  const disks = findings.filter(({ disk }) => disk !== undefined);
  const all = [...disks, ...consequences, ...causes];
  const joined: DoctorFinding = {
    kind: first.kind,
    severity: SEVERITIES.find((severity) => all.some((one) => one.severity === severity)) ?? first.severity,
    what: andList(causes.map(({ what }) => what)),
    count: causes.length,
    examples: [...disks, ...consequences].map(({ what }) => what),
    fix: distinctCommands(all.flatMap(({ fix }) => fix)),
  };
  return [joined, ...findings.filter((one) => !all.includes(one))];
}

/** Keeps the first of equal commands. A trailing comment counts only if it names the machine on which to start a server. */
function distinctCommands(lines: readonly string[]): readonly string[] {
  const byCommand = new Map<string, string>();
  for (const line of lines) {
    const [command = ""] = line.split(/ {3}#(?! the usual command of | on \S+; )/);
    if (!byCommand.has(command)) byCommand.set(command, line);
  }
  return [...byCommand.values()];
}
