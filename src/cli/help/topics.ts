/** The topics of `qdfs help` that are not commands. As with commands (verbs.ts), a text is loaded only when it is asked for. */
export interface Topic {
  readonly name: string;
  readonly summary: string;
  readonly load: () => Promise<string>;
}

export const TOPICS: readonly Topic[] = [
  {
    name: "coming-from",
    summary: "what commands of rclone, mc, juicefs and Unix are called here",
    load: async () => (await import("./topics/coming-from.ts")).comingFrom(),
  },
  {
    name: "concepts",
    summary: "a glossary: SuperNode, DataNode, gateway, bucket, quorum, shard and more",
    load: async () => (await import("./topics/concepts.ts")).concepts(),
  },
  {
    name: "consistency",
    summary: "the consistency and durability guarantees, and their limits",
    load: async () => (await import("./topics/consistency.ts")).consistency(),
  },
  {
    name: "exit-codes",
    summary: "exit codes and error codes, for scripts",
    load: async () => (await import("./topics/exit-codes.ts")).exitCodes(),
  },
  {
    name: "recovery",
    summary: "disaster recovery: a data directory is lost, stolen, copied or restored",
    load: async () => (await import("./topics/recovery.ts")).recovery(),
  },
  {
    name: "values",
    summary: "how to write durations, times, sizes, addresses and unusual names",
    load: async () => (await import("./topics/values.ts")).values(),
  },
];
