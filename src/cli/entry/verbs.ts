/**
 * Every command: its name, its line in `qdfs help`, and its module. The module is loaded only when the command is called, so that
 * `qdfs get` does not have to load servers, SQLite or histograms.
 */
import type { Category, Verb } from "./verb.ts";

export const CATEGORIES: readonly Category[] = ["Files", "Cluster", "Servers", "Measuring", "Help"];

export const VERBS: readonly Verb[] = [
  {
    name: "put",
    category: "Files",
    summary: "store a file, a directory tree or standard input",
    load: async () => (await import("../commands/put.ts")).PutCommand,
  },
  {
    name: "get",
    category: "Files",
    summary: "fetch a file or a tree",
    load: async () => (await import("../commands/get.ts")).GetCommand,
  },
  {
    name: "cat",
    category: "Files",
    summary: "write files to standard output",
    load: async () => (await import("../commands/cat.ts")).CatCommand,
  },
  {
    name: "ls",
    category: "Files",
    summary: "list a directory",
    args: "[DIR] ...",
    load: async () => (await import("../commands/ls.ts")).LsCommand,
  },
  {
    name: "import",
    category: "Files",
    summary: "copy a bucket from another S3 service",
    load: async () => (await import("../commands/import.ts")).ImportCommand,
  },
  {
    name: "mkdir",
    category: "Files",
    summary: "create an empty directory",
    load: async () => (await import("../commands/mkdir.ts")).MkdirCommand,
  },
  {
    name: "stat",
    category: "Files",
    summary: "show the metadata and replicas of a file",
    load: async () => (await import("../commands/stat.ts")).StatCommand,
  },
  {
    name: "rm",
    category: "Files",
    summary: "delete a file or a tree (kept in the trash for a while)",
    load: async () => (await import("../commands/rm.ts")).RmCommand,
  },
  {
    name: "mv",
    category: "Files",
    summary: "rename or move a file or a directory",
    load: async () => (await import("../commands/mv.ts")).MvCommand,
  },
  {
    name: "cp",
    category: "Files",
    summary: "copy a file or a directory",
    load: async () => (await import("../commands/cp.ts")).CpCommand,
  },
  {
    name: "find",
    category: "Files",
    summary: "find files by name, size, age or version number",
    load: async () => (await import("../commands/find.ts")).FindCommand,
  },
  {
    name: "tree",
    category: "Files",
    summary: "show a directory as a tree",
    load: async () => (await import("../commands/tree.ts")).TreeCommand,
  },
  {
    name: "sync",
    category: "Files",
    summary: "make one directory like another, local or in a cluster",
    load: async () => (await import("../commands/sync.ts")).SyncCommand,
  },
  {
    name: "diff",
    category: "Files",
    summary: "compare files or directories, local or in a cluster",
    load: async () => (await import("../commands/diff.ts")).DiffCommand,
  },
  {
    name: "du",
    category: "Files",
    summary: "show the space used under a path",
    args: "[DIR] ...",
    load: async () => (await import("../commands/du.ts")).DuCommand,
  },
  {
    name: "share",
    category: "Files",
    summary: "print a link with which anybody can fetch a file for a while",
    load: async () => (await import("../commands/share.ts")).ShareCommand,
  },
  {
    name: "versions",
    category: "Files",
    summary: "list the kept versions of a file",
    load: async () => (await import("../commands/versions.ts")).VersionsCommand,
  },
  {
    name: "restore",
    category: "Files",
    summary: "make an earlier version current again",
    load: async () => (await import("../commands/restore.ts")).RestoreCommand,
  },
  {
    name: "watch",
    category: "Files",
    summary: "show new versions of files as they are written",
    load: async () => (await import("../commands/watch.ts")).WatchCommand,
  },
  {
    name: "trash",
    category: "Files",
    summary: "list deleted files that can be restored",
    load: async () => (await import("../commands/trash.ts")).TrashCommand,
  },
  {
    name: "purge",
    category: "Files",
    summary: "free space now: empty the trash, and drop old versions",
    load: async () => (await import("../commands/purge.ts")).PurgeCommand,
  },
  {
    name: "status",
    category: "Cluster",
    summary: "show the state of the cluster",
    load: async () => (await import("../commands/status.ts")).StatusCommand,
  },
  {
    name: "console",
    category: "Cluster",
    summary: "show the cluster in your browser",
    load: async () => (await import("../commands/console.ts")).ConsoleCommand,
  },
  {
    name: "nodes",
    category: "Cluster",
    summary: "list the DataNodes",
    load: async () => (await import("../commands/nodes.ts")).NodesCommand,
  },
  {
    name: "top",
    category: "Cluster",
    summary: "watch the cluster on one screen",
    load: async () => (await import("../commands/top.ts")).TopCommand,
  },
  {
    name: "history",
    category: "Cluster",
    summary: "show past load and latencies",
    load: async () => (await import("../commands/history.ts")).HistoryCommand,
  },
  {
    name: "events",
    category: "Cluster",
    summary: "show what has happened: who came and went, alarms, repairs",
    load: async () => (await import("../commands/events.ts")).EventsCommand,
  },
  {
    name: "scrub",
    category: "Cluster",
    summary: "read and verify all stored bytes now",
    load: async () => (await import("../commands/scrub.ts")).ScrubCommand,
  },
  {
    name: "repair",
    category: "Cluster",
    summary: "compare all copies of a file, and repair bad ones",
    load: async () => (await import("../commands/repair.ts")).RepairCommand,
  },
  {
    name: "drain",
    category: "Cluster",
    summary: "move all data off a DataNode, so that it can be removed",
    load: async () => (await import("../commands/drain.ts")).DrainCommand,
  },
  {
    name: "remove",
    category: "Cluster",
    summary: "remove a drained or dead DataNode, or a SuperNode",
    load: async () => (await import("../commands/remove.ts")).RemoveCommand,
  },
  {
    name: "admit",
    category: "Cluster",
    summary: "confirm that a DataNode has moved, so that it may serve",
    load: async () => (await import("../commands/admit.ts")).AdmitCommand,
  },
  {
    name: "quorum",
    category: "Cluster",
    summary: "show the quorum, or change it while the cluster is running",
    load: async () => (await import("../commands/quorum.ts")).QuorumCommand,
  },
  {
    name: "storage",
    category: "Cluster",
    summary: "show how large files are stored, or change between copies and an erasure code",
    load: async () => (await import("../commands/storage.ts")).StorageCommand,
  },
  {
    name: "explain",
    category: "Cluster",
    summary: "show how a get or put of a file works, step by step",
    load: async () => (await import("../commands/explain.ts")).ExplainCommand,
  },
  {
    name: "login",
    category: "Cluster",
    summary: "use a secure cluster from now on",
    load: async () => (await import("../commands/login.ts")).LoginCommand,
  },
  {
    name: "token",
    category: "Cluster",
    summary: "decide who may use a secure cluster",
    load: async () => (await import("../commands/token.ts")).TokenCommand,
  },
  {
    name: "security",
    category: "Cluster",
    summary: "make a running cluster secure, or open again",
    load: async () => (await import("../commands/security.ts")).SecurityCommand,
  },
  {
    name: "audit",
    category: "Cluster",
    summary: "show who did what in a secure cluster",
    load: async () => (await import("../commands/audit.ts")).AuditCommand,
  },
  {
    name: "cluster",
    category: "Cluster",
    summary: "give names to clusters",
    load: async () => (await import("../commands/cluster.ts")).ClusterCommand,
  },
  {
    name: "backup",
    category: "Cluster",
    summary: "back up the SuperNode's state to a file",
    load: async () => (await import("../commands/backup.ts")).BackupCommand,
  },
  {
    name: "restore-backup",
    category: "Cluster",
    summary: "restore a SuperNode's state from a backup",
    load: async () => (await import("../commands/restore-backup.ts")).RestoreBackupCommand,
  },
  {
    name: "doctor",
    category: "Cluster",
    summary: "find problems, and show the commands that fix them",
    load: async () => (await import("../commands/doctor.ts")).DoctorCommand,
  },
  {
    name: "bucket",
    category: "Cluster",
    summary: "create, list, change and delete S3 buckets",
    load: async () => (await import("../commands/bucket.ts")).BucketCommand,
  },
  {
    name: "s3",
    category: "Servers",
    summary: "run a gateway for S3 clients",
    load: async () => (await import("../commands/s3.ts")).S3Command,
  },
  {
    name: "up",
    category: "Servers",
    summary: "run a whole cluster on this machine",
    load: async () => (await import("../commands/up.ts")).UpCommand,
  },
  {
    name: "server",
    category: "Servers",
    summary: "the same, with the arguments and variables of `minio server`",
    args: "[DIR]",
    load: async () => (await import("../commands/server.ts")).MinioServerCommand,
  },
  {
    name: "supernode",
    category: "Servers",
    summary: "run a SuperNode",
    load: async () => (await import("../commands/supernode.ts")).SuperNodeCommand,
  },
  {
    name: "datanode",
    category: "Servers",
    summary: "run a DataNode",
    load: async () => (await import("../commands/datanode.ts")).DataNodeCommand,
  },
  {
    name: "health",
    category: "Servers",
    summary: "check whether a server serves, as a container's health check",
    load: async () => (await import("../commands/health.ts")).HealthCommand,
  },
  {
    name: "bench",
    category: "Measuring",
    summary: "measure puts, gets and listings under load",
    load: async () => (await import("../commands/bench.ts")).BenchCommand,
  },
  {
    name: "chaos",
    category: "Measuring",
    summary: "inject faults into a test cluster, and check every answer",
    load: async () => (await import("../commands/chaos.ts")).ChaosCommand,
  },
  {
    name: "sim",
    category: "Measuring",
    summary: "simulate clusters under faults, and check the guarantees",
    load: async () => (await import("../commands/sim.ts")).SimCommand,
  },
  {
    name: "check",
    category: "Measuring",
    summary: "check whether a recorded history is linearizable",
    load: async () => (await import("../commands/check.ts")).CheckCommand,
  },
  {
    name: "completion",
    category: "Help",
    summary: "let bash, zsh or fish complete commands and paths",
    args: "<bash|zsh|fish>",
    load: async () => (await import("../commands/completion.ts")).CompletionCommand,
  },
  {
    name: "help",
    category: "Help",
    summary: "show help on a command or a topic",
    load: async () => (await import("../commands/help.ts")).HelpCommand,
  },
];

export function findVerb(name: string): Verb | undefined {
  return VERBS.find((verb) => verb.name === name);
}
