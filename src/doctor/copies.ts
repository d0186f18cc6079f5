/** Findings about copies: what cannot be read or written, which copies are missing, and what one more failure would cost. */

import { type NodeNumber, nodeName } from "../base/ids.ts";
import { typedName } from "../base/path.ts";
import { shellCommand } from "../base/shell.ts";
import { formatCopies, formatCount, formatFiles, formatMany, isLoopback, parseAddress } from "../base/units.ts";
import { isReplica } from "../cluster/map.ts";
import { placeable } from "../cluster/standing.ts";
import { awayIn, exposures, hostExposures, type Outcome, outcomeOf, shortOf } from "./exposure.ts";
import { answering, type Facts, filesIn, type ThinFile } from "./facts.ts";
import { addition, type Finding, finding, nodeList } from "./finding.ts";
import { giveUpHints, startHints } from "./servers.ts";
import { roomHints } from "./storage.ts";

export function copyFindings(facts: Facts): readonly Finding[] {
  const { map, status } = facts;
  if (map.partitions.length === 0) {
    const what = `the cluster is not ready: ${status?.waitingFor || map.waitingFor || "its partitions are not assigned yet"}`;
    const lost = "if there were files before, the SuperNode was started with a wrong directory: stop it, and use the right one";
    return [finding("waiting", "critical", what, { examples: map.nodes.length === 0 ? [lost] : [], fix: [addition(map)] })];
  }
  const live = answering(facts);
  const away = awayIn(map, live);
  return [
    ...unavailable(facts, live, away),
    ...awayCopies(facts, live, away),
    ...lostFiles(facts),
    ...thinFiles(facts),
    ...sameNames(facts),
    ...exposed(facts, live, away),
    ...exposedHosts(facts, live),
    ...noSpare(facts),
  ];
}

/** `12 partitions (1,034 files)`. Without a SuperNode the number of files is unknown. */
function partitionWords(facts: Facts, partitions: readonly number[]): string {
  const files = filesIn(facts, partitions);
  const count = formatMany(partitions.length, "partition");
  return files === undefined ? count : `${count} (${formatFiles(files)})`;
}

function unavailable(facts: Facts, live: ReadonlySet<NodeNumber>, away: readonly NodeNumber[]): readonly Finding[] {
  const { unreadable, unwritable, lost } = outcomeOf(facts.map, live);
  const full = fullOf(facts, live);
  const fix = startHints(facts, away);
  const found: Finding[] = [];
  const below = (kind: string, partitions: readonly number[], words: string, hints: readonly string[]): void => {
    if (partitions.length === 0) return;
    const examples = partitions.map((partition) => setWords(facts, partition, live));
    found.push(finding(kind, "critical", `${partitionWords(facts, partitions)} ${words}`, { examples, fix: hints }));
  };
  const writing =
    full.length === 0 ? "answer" : `answer and have room (${nodeList(full)} ${full.length === 1 ? "is" : "are"} full)`;
  below("unwritable", unwritable, `cannot be written: fewer replicas ${writing} than a write needs`, [
    ...fix,
    ...(full.length === 0 ? [] : roomHints(facts)),
  ]);
  below("unreadable", unreadable, "cannot be read: fewer replicas answer than a read needs", fix);
  if (lost.length > 0)
    found.push(
      finding("no-copy", "critical", `no replica of ${partitionWords(facts, lost)} answers`, { count: lost.length, fix }),
    );
  return found;
}

/** The DataNodes that answer, but refuse new data. */
function fullOf({ map }: Facts, live: ReadonlySet<NodeNumber>): readonly NodeNumber[] {
  return map.nodes.filter(({ number, full }) => full && live.has(number)).map(({ number }) => number);
}

function setWords({ map }: Facts, partition: number, live: ReadonlySet<NodeNumber>): string {
  const sets = map.partitions[partition]?.sets ?? [];
  const words = sets.map(({ nodes, w, r }) => {
    const there = nodes.filter((node) => live.has(node)).length;
    return `${there} of ${nodes.length} replicas answer (${nodeList(nodes)}), w=${w}, r=${r}`;
  });
  return `partition ${partition}: ${words.join("; new set: ")}`;
}

function awayCopies(facts: Facts, live: ReadonlySet<NodeNumber>, away: readonly NodeNumber[]): readonly Finding[] {
  const short = shortOf(facts.map, live);
  if (short.length === 0) return [];
  const what = `some copies of ${partitionWords(facts, short)} are unavailable: ${nodeList(away)} ${away.length === 1 ? "does" : "do"} not answer`;
  return [
    finding("below-n", "warning", what, {
      count: short.length,
      examples: away.map((node) => {
        const on = facts.map.partitions.flatMap((configuration, partition) =>
          isReplica(configuration, node) ? [partition] : [],
        );
        return `${nodeName(node)}: ${partitionWords(facts, on)}`;
      }),
      fix: [
        ...startHints(facts, away),
        // Only a SuperNode can list them.
        ...(facts.status === undefined ? [] : away).map(
          (node) => shellCommand`qdfs ls -r --node ${nodeName(node)}   # names the files that should have a copy there`,
        ),
      ],
    }),
  ];
}

function thinWords({ path, copies, n, lacking }: ThinFile): string {
  const left = copies === 0 ? "no DataNode that answers has a complete copy" : `${copies} of ${n} copies`;
  return `${typedName(path)}: ${left}; ${lacking.map(({ node, what }) => `${nodeName(node)} lacks ${what}`).join(", ")}`;
}

/** Repair cannot help here. Disks were lost, or restored from snapshots that were taken while the file was written (P39). */
function lostFiles({ files }: Facts): readonly Finding[] {
  const lost = files?.thin.filter(({ lostVersion }) => lostVersion !== undefined) ?? [];
  const [first] = lost;
  if (first === undefined) return [];
  const name = typedName(first.path);
  return [
    finding("lost-chunks", "critical", `${formatFiles(lost.length)} cannot be read: some chunks are lost on all DataNodes`, {
      count: lost.length,
      examples: lost.map(({ path, lostVersion }) => `${typedName(path)}@${lostVersion}`),
      fix: [
        shellCommand`qdfs rm --discard ${String(first.lostVersion)} ${name}   # only if a get fails, too. It deletes this version for good`,
        "qdfs repair   # ends the alarms",
      ],
    }),
  ];
}

function thinFiles({ files }: Facts): readonly Finding[] {
  const thin = files?.thin.filter(({ lostVersion }) => lostVersion === undefined) ?? [];
  if (files === undefined || thin.length === 0) return [];
  const of = files.isAll ? `all ${formatCount(files.checked)} files` : `${formatCount(files.checked)} files`;
  const what = `copies of ${formatFiles(thin.length)} are missing or out of date, although their DataNodes answer (${of} checked)`;
  const [first] = thin;
  const fix =
    thin.length <= 3
      ? thin.map(({ path }) => shellCommand`qdfs repair ${typedName(path)}`)
      : [shellCommand`qdfs repair ${typedName(first?.path ?? "")}`, "qdfs repair"];
  const severity = thin.some(({ copies }) => copies === 0) ? "critical" : "warning";
  return [finding("thin-files", severity, what, { count: thin.length, examples: thin.map(thinWords), fix })];
}

/** S3 allows that, but no local disk can hold both. */
function sameNames({ files }: Facts): readonly Finding[] {
  const [first, ...more] = files?.sameNames ?? [];
  if (first === undefined) return [];
  const what = `${formatFiles(1 + more.length)} ${more.length === 0 ? "has" : "have"} the name of a directory, so \`qdfs get -r\` leaves them out`;
  return [
    finding("same-name", "note", what, {
      examples: [first, ...more].map(typedName),
      count: 1 + more.length,
      fix: [shellCommand`qdfs mv -T ${typedName(first)} ${typedName(`${first}.file`)}`],
    }),
  ];
}

/** What the failure of `name` would cost in addition, in words; empty if nothing. */
function exposureWords(facts: Facts, name: string, { unreadable, unwritable, mayLose, lost }: Outcome): string {
  const parts = [
    ...(lost.length > 0 ? [`the last copy of ${partitionWords(facts, lost)} would be lost`] : []),
    ...(mayLose.length > lost.length ? [`the latest writes to ${partitionWords(facts, mayLose)} could be lost`] : []),
    ...(unreadable.length > 0 ? [`${partitionWords(facts, unreadable)} could not be read`] : []),
    ...(unwritable.length > 0 ? [`${partitionWords(facts, unwritable)} could not be written`] : []),
  ];
  return parts.length === 0 ? "" : `${name}: ${parts.join("; ")}`;
}

/** If all DataNodes answer and have room, this is a property of the chosen quorum: a note. Otherwise it is a danger. */
function exposed(facts: Facts, live: ReadonlySet<NodeNumber>, away: readonly NodeNumber[]): readonly Finding[] {
  const bad = exposures(facts.map, live).flatMap((exposure) => {
    const words = exposureWords(facts, nodeName(exposure.node), exposure);
    return words === "" ? [] : [{ exposure, words }];
  });
  if (bad.length === 0) return [];
  const examples = bad.map(({ words }) => words);
  const full = fullOf(facts, live);
  if (away.length === 0 && full.length === 0) {
    const { n, w, r } = facts.map.policy;
    if (w < n && r < n && facts.map.partitions.some(({ sets }) => sets.length > 1)) {
      const what = "some partitions are changing, and do not tolerate the loss of a DataNode meanwhile";
      return [finding("exposed", "note", what, { examples, fix: ["qdfs status   # shows their progress"] })];
    }
    const what = `this quorum (n=${n}, w=${w}, r=${r}) does not tolerate the loss of a DataNode, even when all of them are up`;
    return [finding("exposed", "note", what, { examples, fix: [shellCommand`qdfs quorum set majority,n=${Math.max(3, n)}`] })];
  }
  const last = bad.some(({ exposure }) => exposure.lost.length > 0);
  const fix = [...startHints(facts, away), ...giveUpHints(facts, away), ...(full.length === 0 ? [] : roomHints(facts))];
  return [
    finding("exposed", last ? "critical" : "warning", "one more failure could make files unavailable, or lose them", {
      examples,
      fix,
    }),
  ];
}

/** Only machines with several DataNodes: `exposed` covers those with one. */
function exposedHosts(facts: Facts, live: ReadonlySet<NodeNumber>): readonly Finding[] {
  const { map } = facts;
  const hosts = hostExposures(map, live);
  const examples = hosts.flatMap((host) => {
    const words = host.nodes.length < 2 ? "" : exposureWords(facts, `${host.hostId} (${nodeList(host.nodes)})`, host);
    return words === "" ? [] : [words];
  });
  if (examples.length === 0) return [];
  const isLocal = map.supernodes.every((address) => isLoopback(parseAddress(address).host));
  const more = isLocal
    ? "qdfs supernode --host HOST --data DIR   # restart all servers with --host. Then other machines can join"
    : addition(map, "on another machine");
  const fix = hosts.length < map.policy.n ? more : "qdfs status   # are partitions still moving, or DataNodes down?";
  return [
    finding("host-exposed", "note", "the failure of one machine could make files unavailable, or lose them", {
      examples,
      fix: [fix],
    }),
  ];
}

function noSpare({ map }: Facts): readonly Finding[] {
  const { n } = map.policy;
  const nodes = placeable(map).length;
  if (nodes > n) return [];
  const what = `there is no spare DataNode: with ${formatMany(nodes, "DataNode")} and ${formatCopies(n)} of each file, lost copies cannot be re-created elsewhere`;
  return [finding("no-spare", "note", what, { fix: [addition(map)] })];
}
