/** Guesses which flag was meant by a surplus argument, or by a flag for the quorum or a version that does not exist. */
import { shellCommand } from "../../core/base/shell.ts";

/** The flags that a surplus argument may have been meant for, by what the argument looks like. The first match counts. */
const MEANT_FLAGS = [
  { flag: "--nodes", what: "number of DataNodes", shape: /^\d{1,2}$/ },
  { flag: "--port", what: "port", shape: /^\d{2,5}$/ },
  { flag: "--data", what: "directory", shape: /^\.{0,2}\// },
  { flag: "--node", what: "DataNode", shape: /^dn-\d+$/ },
  { flag: "--mix", what: "workload", shape: /^(balanced|(read|write)-heavy|state-query)$/ },
  { flag: "--only", what: "operation", shape: /^(put|get)$/ },
  { flag: "--duration", what: "duration", shape: /^\d+[smh]$/ },
  { flag: "--count", what: "number of operations", shape: /^\d+$/ },
  { flag: "--s3", what: "bucket", shape: /^(https?|s3):\/\/[^@]+$/ },
  { flag: "--quorum", what: "quorum", shape: /^([nwr]=\d|majority|adaptive|(read|write)-optimized)/ },
  { flag: "--supernode", what: "address of the SuperNode", shape: /^[\w.-]+:\d{1,5}$/ },
  { flag: "--name", what: "name", shape: /^/ },
] as const;

const REPLICA_FLAGS = /^--(n|rf|copies|(num-)?replicas?|replica-count|replication(-factor)?)$/;
const QUORUM_FLAGS = /^--(n?[rw]|(read-|write-)?quorum|quorum-size)$/;
const VERSION_FLAGS = /^--(version(-id)?|vid|rev(ision)?)$/;
/** The commands that take PATH@VERSION. */
const TAKE_VERSIONS: readonly string[] = ["get", "cat", "cp", "diff", "restore", "stat"];

/** Says which of the command's `flags` takes the argument `word`, if one seems to. */
export function meantFlag(command: string, word: string, flags: readonly string[]): string | undefined {
  const meant = MEANT_FLAGS.find(({ flag, shape }) => flags.includes(flag) && shape.test(word));
  return meant && `${command} takes the ${meant.what} as a flag: ${shellCommand`${meant.flag} ${word}`}`;
}

/** What one-letter flags mean in other programs. The first flag that a command has counts. */
const LONG_FORMS: Readonly<Record<string, readonly string[]>> = {
  "-d": ["--duration", "--data"],
  "-n": ["--count", "--limit", "--nodes"],
  "-p": ["--port"],
  "-s": ["--size"],
  "-t": ["--duration"],
};

/** Says which of the command's `flags` the unknown one-letter `option` seems to stand for. */
export function longFormAdvice(option: string, flags: readonly string[]): string | undefined {
  const meant = LONG_FORMS[option]?.find((flag) => flags.includes(flag));
  return meant && `did you mean ${meant}?`;
}

/** Says how to set the quorum, if the unknown `option` among the `typed` words is about it. `flags` are the command's own. */
export function quorumAdvice(option: string, typed: readonly string[], flags: readonly string[]): string | undefined {
  const isReplicas = REPLICA_FLAGS.test(option);
  if (!isReplicas && !QUORUM_FLAGS.test(option)) return undefined;
  const count = /^[1-9]$/.exec(findValue(option, typed))?.[0] ?? "3";
  const spec = isReplicas ? `majority,n=${count}` : "n=3,w=2,r=2";
  const isForRequests = flags.includes("--quorum") && flags.includes("--grpc");
  if (isForRequests && !isReplicas) return "--quorum K sets how many replicas this command waits for";
  if (flags.includes("--quorum") && !isForRequests)
    return `--quorum sets the number of replicas and the quorums, as in --quorum ${spec}`;
  const subject = isReplicas ? "the number of replicas is part of the quorum, which" : "the quorum";
  return (
    `${subject} belongs to the whole cluster. Give it to \`qdfs supernode\`, \`qdfs up\` or \`qdfs server\` with --quorum, ` +
    `or change it as in \`${shellCommand`qdfs quorum set ${spec}`}\``
  );
}

/** Says how to name a version, if the unknown `option` among the `typed` words is meant to. */
export function versionAdvice(command: string, option: string, typed: readonly string[]): string | undefined {
  if (!TAKE_VERSIONS.includes(command) || !VERSION_FLAGS.test(option)) return undefined;
  const version = /^[1-9]\d{0,9}$/.exec(findValue(option, typed))?.[0] ?? "1";
  return `write the version after the path, as in PATH@${version}`;
}

/** Says what to use instead of an `option` that a similar command or restic has. */
export function substituteAdvice(command: string, option: string): string | undefined {
  if (command === "cp" && ["--quorum", "--grpc"].includes(option)) return "`qdfs put` and `qdfs get` have it";
  if (command === "backup" && /^--keep-(last|hourly|daily|weekly|yearly|within)$/.test(option))
    return "--keep 30d keeps every generation for 30 days, and --keep-monthly 12 keeps one a month for a year";
  return undefined;
}

function findValue(option: string, typed: readonly string[]): string {
  const words = typed.flatMap((word) => word.split("="));
  return words[words.indexOf(option) + 1] ?? "";
}
