/**
 * What commands of rclone, mc, juicefs and Unix are called here. If somebody types one of them, the error says what does
 * the job. `qdfs help coming-from` lists them all.
 */

import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { verbFirst } from "./arguments.ts";
import { nearestOf } from "./nearest.ts";
import type { Verb } from "./verb.ts";

export interface OtherName {
  readonly names: readonly string[];
  /** What these commands do that qdfs cannot. `use` is then the closest alternative. */
  readonly cannot?: string;
  readonly use: string;
  readonly note?: string;
}

export const OTHER_NAMES: readonly OtherName[] = [
  { names: ["copy", "copyto"], use: "`qdfs cp`", note: "`qdfs put` and `qdfs get` copy from and to local files" },
  { names: ["upload", "write", "rcat", "pipe"], use: "`qdfs put`", note: "`qdfs put - PATH` stores standard input" },
  { names: ["download", "read", "fetch"], use: "`qdfs get`" },
  { names: ["copyurl", "curl", "wget"], use: "`curl URL | qdfs put - PATH`" },
  { names: ["rsync", "bisync"], use: "`qdfs sync`", note: "it deletes only with --delete" },
  { names: ["move", "moveto", "rename", "ren"], use: "`qdfs mv`" },
  { names: ["delete", "deletefile", "del"], use: "`qdfs rm`", note: "add -r for directories" },
  {
    names: ["rb"],
    use: "`qdfs bucket rm`",
    note: "empty the bucket first with `qdfs rm -r`",
  },
  { names: ["rmdir", "rmr"], use: "`qdfs rm -r`", note: "it also deletes what is in the directory" },
  {
    names: ["undo", "undelete", "revert"],
    use: "`qdfs restore`",
    note: "`qdfs versions` and `qdfs trash` list what you can restore",
  },
  { names: ["dir", "list", "lsd", "lsf"], use: "`qdfs ls`" },
  { names: ["lsl", "lsjson", "ll"], use: "`qdfs ls -lr`", note: "add --json for scripts" },
  { names: ["mb", "md"], use: "`qdfs mkdir`", note: "`qdfs bucket create` makes a bucket with settings" },
  { names: ["type", "less", "head", "tail"], use: "`qdfs cat`", note: "as in `qdfs cat PATH | head`" },
  { names: ["info", "hashsum", "md5sum"], use: "`qdfs stat`", note: "`qdfs status` shows the cluster" },
  { names: ["size"], use: "`qdfs du`" },
  { names: ["search", "locate"], use: "`qdfs find`" },
  { names: ["ncdu", "summary"], use: "`qdfs tree`" },
  { names: ["cmp", "compare"], use: "`qdfs diff`" },
  { names: ["touch"], use: "`qdfs put - PATH </dev/null`" },
  { names: ["tag"], use: "`qdfs put --meta KEY=VALUE`" },
  { names: ["clone", "snapshot"], use: "`qdfs cp -r`", note: "copies share their chunks; `qdfs ls --at 2h` shows the past" },
  { names: ["alias", "config", "remote"], use: "`qdfs cluster add home HOST:PORT`", note: "`qdfs help cluster` says more" },
  { names: ["remotes", "listremotes"], use: "`qdfs cluster ls`" },
  { names: ["about", "admin", "df", "ping", "state"], use: "`qdfs status`" },
  { names: ["ui", "web", "webui", "gui", "dashboard"], use: "`qdfs console`", note: "it opens the web console" },
  { names: ["keys", "accesskey", "svcacct"], use: "`qdfs key`" },
  { names: ["stats", "monitor"], use: "`qdfs top`", note: "`qdfs history` shows the load of the last day" },
  { names: ["start", "init", "format"], use: "`qdfs up`" },
  { names: ["master", "namenode", "coordinator"], use: "`qdfs supernode`" },
  { names: ["worker", "chunkserver"], use: "`qdfs datanode`" },
  { names: ["replicas", "replication", "setrep"], use: "`qdfs quorum`", note: "`qdfs mirror` copies buckets from another site" },
  { names: ["client"], use: "`qdfs put`, `qdfs get` or `qdfs ls`", note: "`qdfs bench` runs many clients" },
  { names: ["fsck", "verify", "cryptcheck"], use: "`qdfs scrub`" },
  { names: ["heal"], use: "`qdfs repair`", note: "qdfs also repairs replicas automatically" },
  {
    names: ["gc", "cleanup", "dedupe", "prune", "expunge"],
    use: "`qdfs purge`",
    note: "`qdfs du --reclaimable` shows how much space can be freed",
  },
  { names: ["dump"], use: "`qdfs backup --to TARGET`" },
  { names: ["load"], use: "`qdfs restore-backup`" },
  { names: ["test", "benchmark", "objbench"], use: "`qdfs bench`" },
  { names: ["nfsmount", "cmount"], use: "`qdfs mount`", note: "on macOS, `rclone nfsmount` can mount what `qdfs s3` serves" },
  { names: ["umount", "unmount"], use: "`umount DIR`", note: "users other than root run `fusermount3 -u DIR`" },
  { names: ["serve", "gateway", "webdav"], use: "`qdfs s3`", note: "`rclone serve` can add WebDAV and other protocols" },
  { names: ["link", "presign"], use: "`qdfs share`" },
  { names: ["anonymous", "policy"], use: "`qdfs bucket set NAME --public read`" },
  { names: ["event", "notify"], use: "`qdfs watch`" },
  { names: ["cd", "pwd"], cannot: "change the directory", use: "full paths" },
  { names: ["edit", "vi", "nano"], cannot: "edit files", use: "`qdfs get`", note: "`qdfs put` then stores the new version" },
  { names: ["stop", "down"], cannot: "stop servers", use: "Ctrl-C or SIGTERM" },
  { names: ["ln"], use: "`qdfs cp`", note: "the copy of a large file takes hardly any space; `ln -s` works in a `qdfs mount`" },
  {
    names: ["chmod", "chown"],
    use: "`qdfs mount`",
    note: "both work in a mount, and `qdfs put` keeps the mode of the local file",
  },
  { names: ["quota"], use: "`qdfs bucket set NAME --quota SIZE`" },
  { names: ["rclone", "mc", "juicefs"], use: "`qdfs help coming-from`" },
];

/** Flags of other programs, and what they are called here. The first name that a command has counts. */
export const OTHER_FLAGS: Readonly<Record<string, readonly string[]>> = {
  "--remove": ["--delete"],
  "--delete-after": ["--delete"],
  "--rewind": ["--at"],
  "--older-than": ["--older"],
  "--min-age": ["--older"],
  "--newer-than": ["--newer"],
  "--max-age": ["--newer"],
  "-mtime": ["--newer"],
  "--min-size": ["--larger"],
  "-size": ["--larger"],
  "--max-size": ["--smaller"],
  "-iname": ["--name"],
  "--max-depth": ["--depth"],
  "-n": ["--if-absent", "--count", "--limit", "--nodes"],
  "-d": ["--duration", "--data"],
  "-p": ["--port"],
  "-s": ["--size"],
  "-t": ["--duration"],
  "--no-clobber": ["--if-absent"],
  "--ignore-existing": ["--if-absent"],
  "--keep-daily": ["--keep"],
  "--keep-within": ["--keep"],
  "--replicas": ["--quorum"],
  "--replication-factor": ["--quorum"],
  "--workload": ["--mix"],
  "--threads": ["--clients"],
  "--concurrency": ["--clients"],
  "--concurrent": ["--clients"],
  "--ops": ["--count"],
  "--requests": ["--count"],
  "--time": ["--duration"],
  "--datanodes": ["--nodes"],
  "--datanode": ["--node"],
  "--data-dir": ["--data"],
  "--dir": ["--data"],
  "--master": ["--supernode"],
  "--server": ["--supernode"],
  "--endpoint": ["--endpoint-url"],
  "--expire": ["--ttl"],
  "--expires": ["--ttl"],
  "--expires-in": ["--ttl"],
};

export function instead({ cannot, use }: OtherName): string {
  return cannot === undefined ? use : `qdfs cannot ${cannot}: use ${use} instead`;
}

/** Words that other programs have before the command, as in `hdfs dfs -put`. */
const LEADING_WORDS: readonly string[] = ["client", "cli", "fs", "dfs", "file", "files", "run", "start", "admin", "qdfs"];

function otherName(word: string): OtherName | undefined {
  return OTHER_NAMES.find(({ names }) => names.includes(word.toLowerCase()));
}

/** The error for a command that does not exist. It names the one that does the job. `rest` are the words after the name. */
export function unknownCommand(name: string, verbs: readonly Verb[], rest: readonly string[] = []): QdfsError {
  const command = rest.find((word) => verbs.some((verb) => verb.name === word));
  if (/^--?[a-z]/i.test(name) && command !== undefined) {
    // The flag's value is not repeated, because it may be a token.
    const example = shellCommand`qdfs ${command} ${name.replace(/=.*/s, "")}`;
    return new QdfsError("BAD_USAGE", `flags follow the command, as in \`${example} …\``);
  }
  if (LEADING_WORDS.includes(name)) {
    const next = verbFirst(rest)[0]?.replace(/^-/, "") ?? "";
    // The other arguments are not repeated, because they may include a token.
    if (verbs.some((verb) => verb.name === next))
      return new QdfsError("BAD_USAGE", `qdfs has no command \`${name}\`: use \`${shellCommand`qdfs ${next}`}\` without it`);
    // `mc admin info` is not `info`.
    if (name !== "admin" && otherName(next) !== undefined) return unknownCommand(next, verbs);
  }
  const known = otherName(name);
  if (known !== undefined) {
    const missing = known.cannot === undefined ? `qdfs has no command \`${name}\`: use ` : "";
    return new QdfsError("BAD_USAGE", `${missing}${instead(known)}`, { hint: known.note });
  }
  const near = nearestOf(
    name,
    verbs.map((verb) => verb.name),
  );
  const hint = near === undefined ? "`qdfs help --all` lists the commands" : `did you mean \`${shellCommand`qdfs ${near}`}\`?`;
  return new QdfsError("BAD_USAGE", `unknown command ${JSON.stringify(name)}`, { hint });
}
