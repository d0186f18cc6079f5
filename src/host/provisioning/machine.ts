/** Provisions the cluster at the start of one machine of a list. Only the first machine sets the root key and the storage. */
import { type AccessKey, drawKey, isSameKey } from "../../frontends/iam/keys/open-keys.ts";
import type { Administrator } from "./administrator.ts";
import { type ProvisionOptions, provision } from "./provision.ts";
import { recordNoStorage } from "./redundancy.ts";
import { SINGLE_SERVER, type StartLog, type StartSource } from "./start-record.ts";

export interface MachineStart extends Pick<ProvisionOptions, "buckets" | "postponeBucket" | "rootKey"> {
  readonly storedKey: AccessKey | undefined;
  readonly name: string;
  readonly isFirst: boolean;
  readonly hasStorageFlag: boolean;
  /** The first machine of the list asks this before it replaces the root key. */
  readonly mayChangeRootKey: () => Promise<boolean>;
  readonly log: StartLog;
}

export function identifyMachine(name: string, isFirst: boolean): StartSource {
  return { name, formerName: isFirst ? SINGLE_SERVER : undefined };
}

/** Returns the root key that is in force afterwards. @throws QdfsError as `provision` */
export async function provisionMachine(admin: Administrator, start: MachineStart): Promise<AccessKey | undefined> {
  const { name, isFirst, buckets, postponeBucket, rootKey: given, storedKey, log } = start;
  const source = identifyMachine(name, isFirst);
  const isChange = given !== undefined && storedKey !== undefined && !isSameKey(storedKey, given);
  const setsKey = isFirst && (!isChange || (await start.mayChangeRootKey()));
  const rootKey = setsKey ? (given ?? storedKey ?? drawKey(admin.runtime.random)) : undefined;
  await provision(admin, { buckets, postponeBucket, rootKey, readStoredKey: async () => storedKey, source, log });
  if (isFirst && !start.hasStorageFlag) await recordNoStorage({ ...admin, source, log });
  return rootKey ?? storedKey;
}
