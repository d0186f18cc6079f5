/** `--quorum K` of put, get, cat and bench. It applies to the requests of one command, and never changes the cluster. */
import { Option } from "clipanion";
import { type FileAccess, isDirect } from "../../client/file-access.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { parseCount } from "../../core/base/units.ts";
import { currentQuorum } from "../../core/cluster/quorum/quorum-in-force.ts";
import { REPLICAS_MAX } from "../../core/limits.ts";
import { parseConsistency } from "./options.ts";

type Consistency = ReturnType<typeof parseConsistency>;
type Quorums = Readonly<Record<"n" | "w" | "r", number>>;

const FOR_CLUSTER = "`qdfs quorum` shows N, W and R of the cluster, and `qdfs quorum set` changes them";

export function readQuorumFlag(): string | undefined {
  return Option.String("--quorum", {
    description: "K read from K replicas: the cluster's R (default), or 1, which is --consistency eventual if R exceeds 1",
  });
}

/** Parses --quorum or --ack. The cluster's N is not known yet, but is never above REPLICAS_MAX. @throws QdfsError BAD_USAGE */
export function parseReplicaCount(text: string | undefined, flag = "--quorum"): number | undefined {
  if (text === undefined) return undefined;
  if (flag === "--quorum" && /^[a-z]/i.test(text))
    throw refusal(`--quorum of this command takes a number of replicas, not ${JSON.stringify(text)}`);
  const count = parseCount(text, flag, 1);
  if (count <= REPLICAS_MAX) return count;
  throw new QdfsError("BAD_USAGE", `${flag} takes at most N, the number of copies of each file, not ${count}`);
}

/**
 * Checks the flags of a read, and returns a function that chooses its consistency once the command has connected.
 * @throws QdfsError BAD_USAGE, as does the returned function
 */
export function parseReadFlags(flags: {
  readonly quorum?: string | undefined;
  readonly consistency?: string | undefined;
}): (files: FileAccess) => Promise<Consistency> {
  const [count, typed] = [parseReplicaCount(flags.quorum), parseConsistency(flags.consistency)];
  return async (files) => {
    if (count === undefined || (count === 1 && typed === "eventual")) return typed;
    const quorums = await quorumsOf(files);
    const consistency = consistencyFor(count, quorums);
    if (flags.consistency === undefined || typed === consistency) return consistency;
    throw refusal(`with R=${quorums.r}, --quorum ${count} contradicts --consistency ${typed}`);
  };
}

/** The consistency of a read from `count` replicas. @throws QdfsError BAD_USAGE: there is no such read */
export function consistencyFor(count: number, { r }: Quorums): Consistency {
  if (count === r) return "strong";
  if (count === 1) return "eventual";
  const reason =
    count > r
      ? "R replicas already give the latest version, so more would add nothing"
      : "fewer than R replicas can miss the latest version, so they guarantee no more than one does";
  throw refusal(`a read takes --quorum ${r} (the cluster's R)${r > 1 ? " or 1" : ""}, not ${count}: ${reason}`);
}

/** The guarantee of a put that waits for `count` replicas. @throws QdfsError BAD_USAGE: a file has fewer replicas */
export function putGuaranteeFor(count: number, { n, w }: Quorums): "linearizable" | "early-ack" {
  if (count > n) throw refusal(`--quorum takes at most ${n}, the number of copies of each file, not ${count}`);
  return count < w ? "early-ack" : "linearizable";
}

export async function quorumsOf(files: FileAccess): Promise<Quorums> {
  const quorums = isDirect(files) ? currentQuorum(files.map) : await files.describeCluster?.();
  if (quorums !== undefined) return quorums;
  throw new QdfsError("BAD_REQUEST", "the server has not described its cluster");
}

function refusal(message: string): QdfsError {
  return new QdfsError("BAD_USAGE", message, { hint: FOR_CLUSTER });
}
