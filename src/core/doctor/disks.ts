/** Findings about the disks of `qdfs server`: which directory of which machine is not used, why, and what to do there. */
import { type NodeNumber, nodeName } from "../base/ids.ts";
import { shellQuote } from "../base/shell.ts";
import { oneLine } from "../base/text.ts";
import { type DiskFault, type DiskProblem, formatDiskProblem } from "../cluster/health/disk-problem.ts";
import { holdsAddress } from "../cluster/membership/replacement.ts";
import type { ClusterMap } from "../wire/generated/messages.ts";
import { type DoctorFinding, finding, nodeList } from "./finding.ts";
import type { Observations } from "./observations.ts";

const STEPS: Readonly<Record<DiskFault, (directory: string) => string>> = {
  unmounted: (directory) => `mount the disk of ${directory}, or an empty one if it is lost`,
  hung: (directory) =>
    `check the disk of ${directory} and its cable (see dmesg). If it stays hung, reboot with an empty disk there, and keep the old one`,
  foreign: (directory) => `put the disk in ${directory} back where it belongs, and mount the right one. Do not erase it`,
  failed: (directory) =>
    `correct the error of ${directory}. If its disk is broken, mount an empty one there, and keep the old one`,
  empty: (directory) => `mount the disk of ${directory}, unless you have replaced it`,
};

function nodesOf(map: ClusterMap, { addresses }: DiskProblem): readonly NodeNumber[] {
  return map.nodes.filter((node) => addresses.some((address) => holdsAddress(node, address))).map(({ number }) => number);
}

/** Where its machine misses a DataNode's disk. The map has an older path or none if disks were moved since it last ran. */
export function awaitedPath(
  map: ClusterMap,
  problems: readonly DiskProblem[] | undefined,
  number: NodeNumber,
): string | undefined {
  return problems?.find((one) => one.directory.startsWith("/") && nodesOf(map, one).includes(number))?.directory;
}

export function withAwaitedPaths<Map extends ClusterMap>(map: Map, problems: readonly DiskProblem[] | undefined): Map {
  const directories = map.nodes.flatMap(({ number }) => {
    const path = awaitedPath(map, problems, number);
    return path === undefined ? (map.directories ?? []).filter(({ node }) => node === number) : [{ node: number, path }];
  });
  return { ...map, directories };
}

/** A step for somebody at the machine. It is a comment, so that a shell skips it. */
function physicalStep({ launch }: Observations["map"], { machine, directory, fault, outdated }: DiskProblem): string {
  if (launch?.supervisedNodes)
    return oneLine(
      `# repair ${shellQuote(directory)} or its disk (see dmesg). If it is lost, start with an empty one, and restore your backup, which lacks all later writes`,
    );
  if (outdated)
    return oneLine(
      `# on ${machine}: if you still have the newer disk of ${shellQuote(directory)}, mount that, and restart the server`,
    );
  return oneLine(`# on ${machine}: ${STEPS[fault](shellQuote(directory))}`);
}

/** What brings this DataNode back, if its machine reports a problem with its disk. */
export function diskStep({ map, diskProblems = [] }: Observations, number: NodeNumber): string | undefined {
  const problem = diskProblems.find((one) => nodesOf(map, one).includes(number));
  return problem && physicalStep(map, problem);
}

/** `giveUp` returns the commands for a disk whose current data is lost. */
export function diskFindings(
  { map, diskProblems = [] }: Pick<Observations, "map" | "diskProblems">,
  giveUp: (nodes: readonly NodeNumber[], problem: DiskProblem) => readonly string[] = () => [],
): readonly DoctorFinding[] {
  return diskProblems.flatMap((problem) => {
    const { machine, directory, fault, error } = problem;
    const nodes = nodesOf(map, problem);
    if (fault === "empty" && nodes.length === 0) return []; // it is about to join
    const what = `${formatDiskProblem(problem)}${nodes.length === 0 ? "" : `. It should hold ${nodeList(nodes)}`}`;
    const fix = [physicalStep(map, problem), ...(fault === "failed" || fault === "empty" ? giveUp(nodes, problem) : [])];
    return [
      { ...finding(`disk-${fault}`, "warning", what, { fix }), disk: { machine, directory, nodes: nodes.map(nodeName), error } },
    ];
  });
}
