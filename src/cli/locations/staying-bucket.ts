/** What a command says of a bucket that it has emptied. */
import { shellCommand } from "../../core/base/shell.ts";
import { oneLine } from "../../core/base/text.ts";
import type { Output } from "../output/output.ts";
import { type ClusterChoice, sameClusterFlags } from "./same-cluster.ts";

export function noteStayingBucket(output: Output, cluster: ClusterChoice, bucket: string): void {
  const remove = shellCommand`qdfs bucket rm ${sameClusterFlags(cluster)} ${bucket}`;
  output.notice(oneLine(`the bucket ${bucket} stays, with its settings. To delete it: ${remove}`));
}
