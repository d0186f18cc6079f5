/** The header that stores an object's public ACL. Pure. */
import { withoutLock } from "../cluster/retention/locks.ts";
import type { Version } from "../wire/generated/messages.ts";

/** Marks an object as public-read. It applies only while its value equals the ID of the bucket's public grants. */
export const PUBLIC_ACL = "x-qdfs-public";

/** The headers of a copy, which has neither the locks nor the public ACL of its source. */
export function privateHeaders({ headers }: Version): Version["headers"] {
  const { [PUBLIC_ACL]: _, ...others } = withoutLock(headers);
  return others;
}
