/** Notes for stores that could survive more failed disks than they do. */
import { shellCommand } from "../base/shell.ts";
import { AUTO_COMMAND, formatGain } from "../cluster/capacity/protection-advice.ts";
import type { ObservedMap } from "../cluster/health/health.ts";
import { countHosts } from "../cluster/map/placement.ts";
import { SUPERNODES_MAX, superNodesOf } from "../cluster/map/supernodes.ts";
import { machinesIn } from "../cluster/membership/machines.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import { helmUpgrade, wayOf } from "./launch.ts";
import { ledStatus, type Observations } from "./observations.ts";
import { joining } from "./supernodes.ts";

export function protectionFindings(observations: Observations): readonly DoctorFinding[] {
  return [...couldSurviveMore(observations), ...lackingSuperNodes(observations)];
}

function couldSurviveMore(observations: Observations): readonly DoctorFinding[] {
  const status = ledStatus(observations);
  const gain = status && formatGain(observations.map, status);
  if (gain === undefined) return [];
  const fix = [`${AUTO_COMMAND} --dry-run   # shows what it costs`, AUTO_COMMAND];
  return [finding("could-survive-more", "note", gain, { fix })];
}

/** supernodes.ts has the notes for a single machine, and for fewer than three SuperNodes. */
function lackingSuperNodes({ map }: Observations): readonly DoctorFinding[] {
  const count = superNodesOf(map).length;
  const isShort =
    map.policy.supernodes === SUPERNODES_MAX && map.policy.n >= SUPERNODES_MAX && count >= 3 && count < SUPERNODES_MAX;
  if (!isShort || countHosts(map.nodes) < 3) return [];
  const what = `files have ${map.policy.n} copies, but the ${count} SuperNodes can lose their majority when two disks fail`;
  return [finding("few-supernodes", "note", what, { fix: [stepToSuperNodes(map, SUPERNODES_MAX)] })];
}

/** The command that gives a cluster this many SuperNodes, with what it needs as a comment. */
export function stepToSuperNodes(map: ObservedMap, count: number): string {
  const way = wayOf(map);
  if (way === "chart") return `${helmUpgrade(map, `supernode.replicas=${count}`)}   # the recovery key must be in its Secret`;
  if (way !== "list") return `${joining(map, map.supernodes)}   # once for each, on a disk that has none`;
  if (machinesIn(map).length === 1)
    return shellCommand`qdfs server … --supernodes ${count}   # restart with this flag once; each needs 40 MiB of --memory`;
  const needs = "40 MiB more --memory, the port above --port open to the others, or the cluster secret";
  return `qdfs server …   # restart the machine whose log says what its SuperNode needs: ${needs}`;
}
