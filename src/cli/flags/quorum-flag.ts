/** `--quorum` of commands that start their own cluster. */
import { QdfsError } from "../../core/base/errors.ts";
import { formatQuorum, omitsReplicas, parseQuorumSpec, REPLICAS_DEFAULT } from "../../core/cluster/quorum/quorum-spec.ts";

/** Adds n to a specification such as `2` or `w=2,r=2`, and leaves others as they are. @throws QdfsError BAD_QUORUM */
export function withReplicas(spec: string, replicas: number): string {
  return omitsReplicas(spec) ? formatQuorum(parseQuorumSpec(spec, replicas)) : spec;
}

/**
 * The quorum of a new cluster with `nodes` DataNodes. If there are too few for the default, it is a majority of them.
 * @throws QdfsError BAD_USAGE, BAD_QUORUM
 */
export function quorumFor(spec: string | undefined, nodes: number): string | undefined {
  if (spec === undefined) return nodes < REPLICAS_DEFAULT ? `majority,n=${nodes}` : undefined;
  const complete = withReplicas(spec, Math.min(nodes, REPLICAS_DEFAULT));
  const { n } = parseQuorumSpec(complete);
  if (n > nodes)
    throw new QdfsError(
      "BAD_USAGE",
      `--quorum ${spec} needs ${n} DataNodes, one for each copy of a file, but --nodes is ${nodes}`,
    );
  return complete;
}
