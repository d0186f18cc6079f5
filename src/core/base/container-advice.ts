/** Advice for a server that cannot use its files. The cure depends on the kind of container, if any, that it runs in. */
import { existsSync, lstatSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { withDetails } from "./errors.ts";
import { shellCommand } from "./shell.ts";

const UID_MAP = "/proc/self/uid_map";
const ON_THE_HOST = "for a container, on its host and with the host's path";

export interface ProcessContext {
  readonly uid: number;
  readonly gid: number;
  readonly isInPod: boolean;
  /** The ranges of user IDs of the process, as user_namespaces(7) describes them. */
  readonly uidMap: string;
}

const runsInPod = (): boolean => Boolean(process.env.KUBERNETES_SERVICE_HOST);

function readContext(): ProcessContext {
  return {
    uid: process.getuid?.() ?? 0,
    gid: process.getgid?.() ?? 0,
    isInPod: runsInPod(),
    uidMap: existsSync(UID_MAP) ? readFileSync(UID_MAP, "utf8") : "",
  };
}

/**
 * In a rootless container, user 1000 is not the host's user 1000, so `chown 1000` on the host does not help. Such a container
 * has a range of a single ID, for the user who started it. Returns undefined elsewhere.
 */
function adviseRootless({ uid, uidMap }: ProcessContext): string | undefined {
  const starter = /^ *(\d+) +\d+ +1$/m.exec(uidMap)?.[1];
  if (starter === undefined) return undefined;
  const flag = Number(starter) === uid ? "" : `, and run the container as that user with \`--user ${starter}\``;
  return `this is a rootless container: mount files that belong to your user on the host${flag}. With SELinux, add :z to the volume`;
}

/**
 * By default, the advice changes the owner of the whole directory. On a volume whose other files must keep their owners,
 * `command` is what root can run instead.
 */
export function adviseWriteAccess(directory: string, command?: string, context: ProcessContext = readContext()): string {
  const { uid, gid, isInPod } = context;
  const cure = command ?? shellCommand`chown -R ${`${uid}:${gid}`} ${directory}`;
  // With fsGroup, Kubernetes would change the group and the mode of every file on the volume.
  if (isInPod && command !== undefined) return `run this as root, in an init container that mounts the volume: ${command}`;
  if (isInPod)
    return `set \`fsGroup: ${gid}\` in the pod's securityContext. For hostPath or NFS, run this with the node's path instead: ${cure}`;
  return adviseRootless(context) ?? `let the user of this process write there. As root (${ON_THE_HOST}), run: ${cure}`;
}

/** For a key, a certificate or a secret. */
export function adviseReadAccess(file: string, context: ProcessContext = readContext()): string {
  const { uid, gid, isInPod } = context;
  if (isInPod) return `mount it from a Secret, and set \`fsGroup: ${gid}\` in the pod's securityContext`;
  const need = `user ${uid} must be able to read it, and to enter its directory`;
  const chown = shellCommand`chown ${uid} ${file}`;
  return adviseRootless(context) ?? `${need}. For a container, run this on its host, with the host's path: ${chown}`;
}

/** Returns the directory above `path` that this process cannot enter, if there is one. */
export function findClosedDirectory(path: string, exists: (path: string) => boolean = existsSync): string | undefined {
  const parent = dirname(path);
  if (parent === path || exists(`${parent}/.`)) return undefined;
  return exists(`${parent}/`) ? parent : findClosedDirectory(parent, exists);
}

/** Adds the advice to the failure of reading `file`, if its `cause` is a missing permission or a broken link. */
export function withReadAdvice(failure: Error, cause: unknown, file: string): unknown {
  const code = cause instanceof Error && "code" in cause ? cause.code : undefined;
  if (code === "ENOENT" && lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink())
    return withDetails(failure, { hint: "it is a link whose target is missing. In a container, mount the target, too" });
  return code === "EACCES" ? withDetails(failure, { hint: adviseReadAccess(findClosedDirectory(file) ?? file) }) : failure;
}

/** For a data directory that another process has locked. */
export function adviseOnLock(isInPod: boolean = runsInPod()): string {
  return isInPod
    ? "another pod may use this volume, as in a rolling update. Give a Deployment `replicas: 1` and " +
        "`strategy: { type: Recreate, rollingUpdate: null }`, so that the old pod stops first"
    : "qdfs may be running already, in another terminal or container, or as a job that `jobs` lists. " +
        "Stop it first, or choose another directory";
}
