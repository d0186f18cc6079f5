/**
 * Warns about options that the library does not know. In plain JavaScript, nothing else notices that a misspelled condition is
 * ignored. It is not an error, because programs may pass objects that have further properties.
 */
import type { LeaveRequest, QuorumRequest, StorageRequest } from "./admin-types.ts";
import type * as Files from "./types.ts";
import type * as Users from "./user-types.ts";

/** The type checker requires every option of the type, so that the lists below stay complete. */
function names<Options>(all: Record<keyof Options, 1>): readonly string[] {
  return Object.keys(all);
}

const CHANGE = { timeoutMs: 1, by: 1 } as const;
const READ = { timeoutMs: 1, version: 1, consistency: 1 } as const;
const MODIFIED = { modifiedAtMs: 1, modifiedNs: 1 } as const;
const CREATE = { ifAbsent: 1, ...CHANGE, ...MODIFIED, mode: 1, owner: 1, metadata: 1 } as const;
const UPLOAD = { ack: 1, contentType: 1, kind: 1, sizeHintBytes: 1, resumeKey: 1, onProgress: 1, signal: 1 } as const;
const LIST = { recursive: 1, node: 1, limit: 1, after: 1, withMoved: 1, eventual: 1, reachMs: 1, allowIncomplete: 1 } as const;
const ACCOUNT = { name: 1, description: 1, expiresAtMs: 1, policy: 1 } as const;

const OPTIONS = {
  connect: names<Files.ConnectOptions>({ addresses: 1, cacheDir: 1, timeoutMs: 1, absentMs: 1, traceparent: 1 }),
  put: names<Files.PutOptions>({ ifVersion: 1, ...CREATE, ...UPLOAD }),
  patch: names<Files.PatchOptions>({ ifVersion: 1, ...CHANGE, ...MODIFIED, signal: 1, sizeBytes: 1 }),
  makeDirectory: names<Files.DirectoryOptions>(CREATE),
  get: names<Files.GetOptions>({ ...READ, range: 1 }),
  read: names<Files.GetOptions>({ ...READ, range: 1 }),
  stat: names<Files.ReadOptions>(READ),
  head: names<Files.HeadOptions>({ timeoutMs: 1, version: 1 }),
  setAttributes: names<Files.OperationOptions>({ timeoutMs: 1 }),
  "setAttributes.changes": names<Files.AttributeChanges>({ mode: 1, modified: 1, owner: 1, metadata: 1 }),
  versions: names<Files.VersionsOptions>({ timeoutMs: 1, below: 1, limit: 1 }),
  restore: names<Files.RestoreOptions>({ ...CHANGE, ifVersion: 1 }),
  remove: names<Files.RemoveOptions>({ ...CHANGE, always: 1, ifVersion: 1, trash: 1 }),
  copy: names<Files.CopyOptions>({ ...CHANGE, version: 1 }),
  move: names<Files.MoveOptions>({ ...CHANGE, ifAbsent: 1, trash: 1 }),
  moveDirectory: names<Files.MoveDirectoryOptions>({ ...CHANGE, trash: 1, entriesMax: 1 }),
  finishMove: names<Files.FinishMoveOptions>({ ...CHANGE, trash: 1 }),
  list: names<Files.ListOptions>(LIST),
  trash: names<Files.ListOptions>(LIST),
  watch: names<Files.WatchOptions>({ after: 1, signal: 1, onTrouble: 1 }),
  status: ["eventual"],
  usage: ["reclaimable", "allowIncomplete"],
  scrub: ["start"],
  removeSuperNode: ["dryRun"],
  leave: names<LeaveRequest>({ node: 1, step: 1, dryRun: 1, acceptLoss: 1 }),
  setQuorum: names<QuorumRequest>({ n: 1, w: 1, r: 1, name: 1, dryRun: 1 }),
  setStorage: names<StorageRequest>({
    k: 1,
    m: 1,
    dropCopiesAfterMs: 1,
    automaticDropTime: 1,
    directShards: 1,
    dryRun: 1,
    acceptRisk: 1,
  }),
  "users.add": names<Users.NewUserOptions>({ secretKey: 1, policies: 1, groups: 1 }),
  "users.addServiceAccount": names<Users.NewServiceAccountOptions>({ ...ACCOUNT, accessKey: 1, secretKey: 1 }),
  "users.updateServiceAccount": names<Users.ServiceAccountOptions>(ACCOUNT),
  "users.changeGroup": names<Users.GroupChanges>({ add: 1, remove: 1, isEnabled: 1 }),
  "users.import": names<Users.UserImportOptions>({ partial: 1, dryRun: 1, rootUser: 1 }),
  "users.adopt": ["without"],
};

export type Method = keyof typeof OPTIONS;

const WARNINGS_MAX = 100;
const warned = new Set<string>();

/** Emits a process warning once for each method and unknown option. Returns the options unchanged. */
export function warnOfUnknown<Options extends object | undefined>(method: Method, options: Options): Options {
  if (typeof options !== "object" || options === null) return options;
  const known = OPTIONS[method];
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name)) continue;
    const problem = `qdfs: ${method} has no option ${JSON.stringify(name)}`;
    if (warned.has(problem) || warned.size >= WARNINGS_MAX) continue;
    warned.add(problem);
    process.emitWarning(`${problem}. Its options are: ${known.join(", ")}`, "QdfsWarning");
  }
  return options;
}
