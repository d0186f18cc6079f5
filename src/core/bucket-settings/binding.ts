/** A bucket's rules bind all writers, unless `--strict off` exempts some. S3 and the web console are always bound. Pure. */
import type { BucketSettings, ObjectLock } from "./settings.ts";

export type BindingRule = "quota" | "defaultRetention" | "readOnlyCopy";

/** For each rule, whether the bucket has it and it binds all writers. */
export function bindingRules({
  exemptsWriters,
  quotaBytes,
  objectLock,
  copyOf,
}: Pick<BucketSettings, "exemptsWriters" | "quotaBytes" | "objectLock" | "copyOf">): Readonly<Record<BindingRule, boolean>> {
  const strict = !exemptsWriters;
  return {
    quota: strict && quotaBytes !== undefined,
    defaultRetention: objectLock?.mode !== undefined && (strict || objectLock.bindsAll === true),
    readOnlyCopy: strict && copyOf !== undefined,
  };
}

/** The object lock after a user's request. A default retention that is new or changed binds all writers, even exempt ones. */
export function requestedLock(before: ObjectLock | undefined, asked: ObjectLock): ObjectLock {
  if (asked.mode === undefined) return asked;
  const isSame = before?.mode === asked.mode && before.days === asked.days && before.years === asked.years;
  return isSame ? before : { ...asked, bindsAll: true };
}
