/** `--quorum` of commands that start their own cluster. */
import { QdfsError } from "../../base/errors.ts";
import { parseQuorumSpec } from "../../cluster/quorum-spec.ts";

/** N of the default quorum. */
const REPLICAS_DEFAULT = 3;

/**
 * The quorum of a new cluster with `nodes` DataNodes. If there are too few for the default, it is a majority of them.
 * @throws QdfsError BAD_USAGE, BAD_QUORUM
 */
export function quorumFor(spec: string | undefined, nodes: number): string | undefined {
  if (spec === undefined) return nodes < REPLICAS_DEFAULT ? `majority,n=${nodes}` : undefined;
  const { n } = parseQuorumSpec(spec);
  if (n > nodes)
    throw new QdfsError(
      "BAD_USAGE",
      `--quorum ${spec} needs ${n} DataNodes, one for each copy of a file, but --nodes is ${nodes}`,
    );
  return spec;
}
