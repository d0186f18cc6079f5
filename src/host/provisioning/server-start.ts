/** Provisions the cluster at a start of `qdfs server` or `qdfs up`. Of a list, only the first machine sets the root key. */
import { createHmac } from "node:crypto";
import { isRootAccount } from "../../core/cluster/accounts.ts";
import { type AccessKey, drawKey, isSameKey } from "../../frontends/iam/keys/open-keys.ts";
import { S3Keys } from "../../frontends/iam/keys/s3-keys.ts";
import type { Administrator } from "./administrator.ts";
import { type ProvisionOptions, provision } from "./provision.ts";
import { recordNoStorage } from "./redundancy.ts";
import { SINGLE_SERVER, type StartLog, type StartSource } from "./start-record.ts";

/** A machine of a list. */
export interface ListMember {
  readonly name: string;
  readonly isFirst: boolean;
  /** The list has no other machine. */
  readonly isAlone: boolean;
  readonly hasStorageFlag: boolean;
  /** The first machine asks this before it replaces the root key. */
  readonly mayChangeRootKey: () => Promise<boolean>;
}

export interface ServerStart extends Pick<ProvisionOptions, "buckets" | "postponeBucket" | "rootKey"> {
  readonly log: StartLog;
  /** The root key in force, if its secret can be read. */
  readonly storedKey: AccessKey | undefined;
  /** The secret part of the server's token. Undefined: the cluster is open. */
  readonly seed: Uint8Array | undefined;
  readonly member: ListMember | undefined;
}

export function sourceOf(member: Pick<ListMember, "name" | "isFirst"> | undefined): StartSource {
  return member ? { name: member.name, formerName: member.isFirst ? SINGLE_SERVER : undefined } : { name: SINGLE_SERVER };
}

/**
 * A given root key replaces the stored one. Without one, the stored key stays, or else a key is generated. Returns the root key
 * that is in force afterwards, if its secret is known. @throws QdfsError as `provision`
 */
export async function provisionStart(admin: Administrator, start: ServerStart): Promise<AccessKey | undefined> {
  const { member, rootKey: given, storedKey, seed } = start;
  const isChange = given !== undefined && storedKey !== undefined && !isSameKey(storedKey, given);
  const setsKey = member === undefined || (member.isFirst && (!isChange || (await member.mayChangeRootKey())));
  const rootKey = setsKey ? (given ?? storedKey ?? (await generateKey(admin, seed))) : undefined;
  const [source, isOpenGateway] = [sourceOf(member), seed === undefined];
  // An open cluster can have earlier root keys beside the newest one, and a given key ends those, too.
  await provision(admin, {
    ...start,
    rootKey,
    isOpenGateway,
    storedKey: isOpenGateway && given ? undefined : storedKey,
    source,
  });
  if (member?.isFirst && !member.hasStorageFlag) await recordNoStorage({ ...admin, source, log: start.log });
  return rootKey ?? storedKey;
}

/** Undefined if the cluster has a root key whose secret only its owner knows. */
async function generateKey({ client, runtime }: Administrator, seed: Uint8Array | undefined): Promise<AccessKey | undefined> {
  const stored = seed && (await new S3Keys(client, runtime).list()).find(({ name }) => isRootAccount(name));
  if (seed === undefined || stored === undefined) return drawKey(runtime.random);
  // The oldest stored form of a generated key has no readable secret, which is derived from the administrator's token instead.
  const digits = createHmac("sha512", seed).update("S3 access key").digest("hex");
  const derived = { accessKey: `QDFS${digits.slice(0, 16).toUpperCase()}`, secretKey: digits.slice(16, 56) };
  return derived.accessKey === stored.accessKey ? derived : undefined;
}
