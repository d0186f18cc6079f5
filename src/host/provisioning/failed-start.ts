/** Decides whether a server starts although it could not apply its provisioning file. Only the start of a new store ends. */
import { codeOf, ignoreFailure, isExpected, QdfsError } from "../../core/base/errors.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { provisionRegister, RECORD_TIMEOUT_MS, reportProblem } from "../../frontends/buckets/provision-record.ts";
import { readSnapshot } from "../../frontends/iam/users/account.ts";
import type { Administrator } from "./administrator.ts";
import { type Entry, indexOf, ofKind } from "./entries.ts";
import { NoPolicyAuthor } from "./policy-author.ts";
import { userEntries } from "./stored-entries.ts";

export interface FailedStart {
  /** The name of the machine in the list, or "" for a single server. */
  readonly server: string;
  /** The entries of the file. There are none if it could not be parsed. */
  readonly declared: readonly Entry[];
  /** The buckets that flags have created. */
  readonly buckets: readonly { readonly name: string }[];
}

/** Raises the alarm, and returns its text. @throws `error`, or CLUSTER_WAITING in its place, if the server must not start */
export async function tolerateFailure(admin: Administrator, start: FailedStart, error: unknown): Promise<string> {
  if (!isExpected(error)) throw error;
  // A store with a damaged record is not new, and no edit of the file would let it start.
  if (codeOf(error) === "CORRUPT" || !(await isNewStore(admin, start)))
    return await reportProblem(admin.client, admin.runtime, start.server, error);
  if (start.server === "" || !(error instanceof NoPolicyAuthor)) throw error;
  throw new QdfsError("CLUSTER_WAITING", "the first machine has not stored the root key yet");
}

/** Whether no file was ever applied completely, and the store holds nothing that this start would not create. */
async function isNewStore({ client, runtime }: Administrator, { declared, buckets }: FailedStart): Promise<boolean> {
  if ((await provisionRegister(client).read(RECORD_TIMEOUT_MS).catch(ignoreFailure))?.value.file) return false;
  const markers = new Set([...buckets, ...ofKind(declared, "buckets")].map(({ name }) => markerOf(`/${name}`)));
  for (let after = "", more = true; more;) {
    const page = await client.names("/", { after, deleted: true, limit: markers.size + 1 });
    if (page.entries.some(({ name }) => !markers.has(name))) return false;
    more = page.more;
    after = page.entries.at(-1)?.name ?? after;
  }
  const { users, unadopted } = await readSnapshot(client, runtime);
  const find = indexOf(declared);
  return unadopted === undefined && userEntries(users).every(({ kind, name }) => find(kind, name));
}
