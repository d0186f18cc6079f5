/** A command that qdfs suggests must reach the same cluster as the command that the user has typed. */

export interface ClusterChoice {
  readonly cluster: string | undefined;
  readonly supernode: string | undefined;
}

/** The flags that select the cluster again. A token is a secret, so a placeholder stands for it. */
export function sameClusterFlags({ cluster, supernode }: ClusterChoice): readonly string[] {
  if (supernode) return ["--supernode", supernode.includes("@") ? "TOKEN" : supernode];
  return cluster === undefined ? [] : ["-c", cluster];
}
