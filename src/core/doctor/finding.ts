/** What the doctor reports: what is wrong, how bad it is, and how to fix it. */

import { type NodeNumber, nodeName } from "../base/ids.ts";
import { shellCommand } from "../base/shell.ts";
import { andList } from "../base/text.ts";
import { isLoopback, parseAddress } from "../base/units.ts";
import type { ObservedMap } from "../cluster/health/health.ts";
import { NO_ADDRESS, nodeOf } from "../cluster/map/map.ts";
import type { FindingKind } from "./kinds.ts";
import { packagedSuperNode } from "./launch.ts";

/** Examples that a finding lists. */
export const DOCTOR_EXAMPLES_MAX = 10;

/**
 * `critical`: files cannot be read or written now, or the next failure may take the last copy. `warning`: something is wrong, but
 * users do not notice it yet. `note`: worth knowing; nothing is wrong.
 */
export type Severity = "critical" | "warning" | "note";

export const SEVERITIES: readonly Severity[] = ["critical", "warning", "note"];

export interface DoctorFinding {
  readonly kind: FindingKind;
  readonly severity: Severity;
  /** One sentence. */
  readonly what: string;
  /** How many things are affected (files, partitions, nodes), and some of them as examples. */
  readonly count: number;
  readonly examples: readonly string[];
  /** Commands that fix it, in order. DIR and the like are placeholders for what only the operator knows. */
  readonly fix: readonly string[];
  /** Set if a silent DataNode explains this finding, although its kind can have other causes. */
  readonly isConsequence?: true;
  /** Set if the finding is about one disk of `qdfs server`. Its `fix` then begins with a physical step, as a comment. */
  readonly disk?: {
    readonly machine: string;
    readonly directory: string;
    readonly nodes: readonly string[];
    readonly error: string;
  };
}

interface Rest {
  readonly count?: number;
  readonly examples?: readonly string[];
  readonly fix?: readonly string[];
}

export function finding(kind: FindingKind, severity: Severity, what: string, rest: Rest = {}): DoctorFinding {
  const { examples = [], fix = [], count = Math.max(1, examples.length) } = rest;
  return { kind, severity, what, count, examples: examples.slice(0, DOCTOR_EXAMPLES_MAX), fix };
}

/** `dn-1 and dn-2`, `dn-1, dn-2 and dn-3`. */
export function nodeList(nodes: Iterable<NodeNumber>): string {
  return andList([...nodes].toSorted((a, b) => a - b).map(nodeName));
}

/** The command that replaces a SuperNode whose data directory is lost. */
export function recovery(map: ObservedMap): string {
  const { nodes, supernodes, security } = map;
  const [last = NO_ADDRESS] = supernodes;
  const place = isLoopback(parseAddress(last).host) ? listeningAt(last) : ["--host", "HOST"];
  const key = security ? ["--recovery-key-file", "KEY_FILE"] : [];
  const from = nodes.flatMap(({ grpc }) => (grpc === NO_ADDRESS ? [] : [grpc]));
  const start = packagedSuperNode(map) ?? shellCommand`qdfs supernode ${place}`;
  return `${start} ${shellCommand`--recover-from ${from.join(",")} --data EMPTY_DIR ${key}`}`;
}

/** The command that starts the SuperNode of this address again. Only its operator knows the data directory. */
export function superNodeStart(address: string): string {
  return shellCommand`qdfs supernode ${listeningAt(address)} --data DIR`;
}

/**
 * The command that starts a DataNode again. Without --existing, an empty directory would join as another DataNode, although the
 * disk may just not be mounted. Without its zone and weight, data would move.
 */
export function nodeStart(map: ObservedMap, number: NodeNumber, { withToken = false, dataDir = "" } = {}): string {
  const cluster = withToken ? ["--supernode-file", "TOKEN_FILE"] : ["--supernode", map.supernodes.join(",")];
  const { grpc, zone, weight } = nodeOf(map, number);
  const place = [...(zone === "" ? [] : ["--zone", zone]), ...(weight === 1 || map.weightsBySize ? [] : ["--weight", weight])];
  return shellCommand`qdfs datanode ${listeningAt(grpc)} --data ${dataDir || "DIR"} --existing ${place} ${cluster}`;
}

function listeningAt(address: string): readonly string[] {
  const { host, port } = address === NO_ADDRESS ? { host: "HOST", port: 0 } : parseAddress(address);
  return [...(isLoopback(host) ? [] : ["--host", host]), "--port", String(port)]; // without --host, no other machine reaches it
}
