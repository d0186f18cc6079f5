/** `qdfs help concepts`: the words in the output of `qdfs status`, `nodes` and `stat`. */
import { type Term, termList } from "../layout.ts";

export function concepts(): string {
  return ["Glossary", "", ...termList(CONCEPTS)].join("\n");
}

const CONCEPTS: readonly Term[] = [
  { name: "DataNode", text: "a server that stores files on one disk" },
  {
    name: "SuperNode",
    text: `a metadata server, which keeps the cluster map and the catalogue of all files. A cluster has up to five. One is the
      leader, and decides which DataNodes store what. Failover to another is automatic while a majority is up.
      While all are down, files can be read and written, but not listed.`,
  },
  { name: "gateway", text: "a stateless server that offers the S3 API (`qdfs s3`)" },
  { name: "bucket", text: "a top-level directory. S3 clients see its files as objects." },
  { name: "replica", text: "one of the N DataNodes that have a copy of a file. N is the replication factor." },
  { name: "quorum", text: "how many replicas must answer: W for a write, R for a read. `qdfs quorum` shows N, W and R." },
  {
    name: "partition",
    text: `a subset of the files. The hash of its path puts each file into one of 1,024 partitions. All files of a partition have
      the same replicas. The chunks of a large file have partitions of their own, so they are usually on other DataNodes, too.`,
  },
  {
    name: "home",
    text: "the replica that coordinates the writes of a partition. While it is down, other replicas do that.",
  },
  {
    name: "phi",
    text: `the failure detector's suspicion level, which rises while a DataNode's heartbeat is overdue. At 2 the DataNode is
      suspect, and at 8 it is down.`,
  },
  { name: "flapping", text: "a DataNode keeps going down and coming back. Clients prefer others until it is steady again." },
  {
    name: "version",
    text: "the result of one write. A file keeps its current version and 10 earlier ones, or as many as you choose.",
  },
  {
    name: "exact:/NAME",
    text: `a file or directory with exactly this stored name. Programs may store names that cannot be typed as a usual path,
      such as /a//b or /a/../b.`,
  },
  {
    name: "token",
    text: `the credential for a secure cluster. \`qdfs token create\` makes one, and you can use it wherever an
      address is expected. An open cluster needs none, and serves only the user who runs it, and root.`,
  },
  { name: "access key", text: "the credential of an S3 client, used together with a secret key (`qdfs help key`)" },
  { name: "user", text: "an S3 access key whose permissions come from named policies and groups (`qdfs help user`)" },
  { name: "service account", text: "an additional access key of a user, with at most that user's permissions" },
  { name: "ballot", text: "the number of an attempt to change a file. Of two attempts, the one with the higher ballot wins." },
  {
    name: "settle",
    text: "to find out whether an interrupted write has taken effect. The next read or write of the file does it if necessary.",
  },
  { name: "chunk", text: "a piece of a large file. `qdfs cp` shares chunks between copies; there is no deduplication." },
  { name: "shard", text: "a piece of a chunk, or its parity, under erasure coding (`qdfs help storage`)" },
  { name: "scrub", text: "to read and verify everything that a DataNode stores, to detect corruption (bit rot) early" },
];
