const NAME = /^(?!\d+\.\d+\.\d+\.\d+$)(?!.*\.\.)[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
/** MinIO's clients also accept capital letters, underscores and colons in the name of a bucket that exists. */
const LEGACY_NAME = /^(?!\d+\.\d+\.\d+\.\d+$)(?!.*(\.\.|\.-|-\.))[a-z0-9][\w.:-]{1,61}[a-z0-9]$/i;

/** The rule that an invalid name breaks, as a sentence. */
export function brokenNameRule(name: string): string {
  if (!/^[a-z0-9.-]{3,63}$/.test(name)) return "The name of a bucket has 3 to 63 lower-case letters, digits, hyphens and dots.";
  if (/^[.-]|[.-]$/.test(name)) return "The name of a bucket begins and ends with a letter or a digit.";
  return `The name of a bucket cannot ${name.includes("..") ? "have two dots in a row" : "look like an IP address"}.`;
}

/** Whether S3 allows a new bucket to have this name. */
export function isBucketName(name: string): boolean {
  return NAME.test(name);
}

/**
 * Whether ListBuckets shows a top-level directory. A single name such as "My Photos" would make `mc mirror` copy nothing. Names
 * such as "My_Photos" are shown, because clients can read them, and backups would otherwise skip them silently.
 */
export function isListedBucket({ name }: { readonly name: string }): boolean {
  return isBucketName(name) || LEGACY_NAME.test(name);
}

/** The name of the top-level directory that a file or marker is in. It is undefined for a file in the root directory. */
export function bucketOf(path: string): string | undefined {
  return /^\/([^/]+)\//.exec(path)?.[1];
}
