/** Findings about repairs that wait, so that they do not take the disk space that clients need. */

import { type NodeNumber, nodeName } from "../base/ids.ts";
import { type AlarmKind, formatAlarm } from "../cluster/health/alarm.ts";
import { cancelHints } from "./changes.ts";
import { addition } from "./disk-advice.ts";
import { awayIn } from "./exposure.ts";
import { type DoctorFinding, finding, nodeList } from "./finding.ts";
import type { FindingKind } from "./kinds.ts";
import { answering, type Observations } from "./observations.ts";
import { giveUpHints, startHints } from "./servers.ts";

export function waitingRepairFindings(observations: Observations): readonly DoctorFinding[] {
  const { map, status } = observations;
  const away = awayIn(map, answering(observations));
  const report = (
    kind: AlarmKind & FindingKind,
    what: (names: string) => string,
    more: readonly string[],
  ): readonly DoctorFinding[] => {
    const raised = status?.raised.filter(({ alarm }) => alarm.kind === kind) ?? [];
    if (raised.length === 0) return [];
    const nodes: readonly NodeNumber[] = raised.map(({ node }) => node);
    const examples = raised.flatMap(({ node, alarm }) => formatAlarm(alarm).map((text) => `${nodeName(node)}: ${text}`));
    const fix = [...startHints(observations, away), ...more, ...giveUpHints(observations, away)];
    return [finding(kind, "warning", what(nodeList(nodes)), { count: nodes.length, examples, fix })];
  };
  return [
    ...report("replacement-waits", (names) => `the copies of ${names} are not re-created elsewhere`, []),
    ...report("repair-waits", (names) => `repair and rebalancing wait for disk space on ${names}`, [
      "qdfs du --reclaimable   # shows what deleted files and old versions take",
      "qdfs purge / --dry-run   # without --dry-run, they are permanently deleted, and the repair can use their space",
      addition(map, "on another disk; the repair then continues by itself"),
      ...cancelHints(observations),
    ]),
  ];
}
