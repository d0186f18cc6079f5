/** Finds the rules that S3 accepts, although they match nothing. Rewriting them could make an expiry delete more. Pure. */
import { prefixMistake } from "../../core/base/typed-path.ts";
import { typedOrigin } from "../../core/base/web-address.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";

export function unmatchedRuleWarnings(bucket: string, settings: BucketSettings): readonly string[] {
  const { dropsLeadingSlashes, lifecycle, notifications, cors } = settings;
  const ofPrefixes = Object.entries({ lifecycle, notification: notifications }).flatMap(([kind, rules]) =>
    rules.flatMap(({ id, prefix }) => {
      const rule = `the ${kind} rule ${JSON.stringify(id)} for the prefix ${JSON.stringify(prefix)}`;
      if (prefix.startsWith("/"))
        return dropsLeadingSlashes
          ? `${rule} matches no new object, because the bucket ${bucket} drops leading slashes. Change its prefix`
          : [];
      const mistake = prefixMistake(prefix, bucket);
      return mistake === undefined ? [] : `${rule} may match nothing in the bucket ${bucket}. ${mistake.slice(0, -1)}`;
    }),
  );
  return [...ofPrefixes, ...cors.flatMap(({ origins }) => origins.flatMap(originWarning))];
}

export function originWarning(stored: string): readonly string[] {
  const { origin, mistake } = typedOrigin(stored);
  if (mistake === undefined && origin === stored) return [];
  return [`the CORS origin ${JSON.stringify(stored)} never matches, because ${mistake ?? `browsers send ${origin}`}`];
}
