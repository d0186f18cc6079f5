/** Explains objects that a source has, but does not list. */
import type { SourceBucket } from "../../s3-client/source.ts";

/** The object whose key is a directory of this key. MinIO lists nothing below such an object, but serves it. */
export async function hidingKeyOf(source: SourceBucket, key: string): Promise<string | undefined> {
  for (let end = key.indexOf("/", 1); end !== -1; end = key.indexOf("/", end + 1))
    if (await source.has(key.slice(0, end))) return key.slice(0, end);
  return undefined;
}

/** The end of a sentence whose subject is the source. */
export async function whyUnlisted(source: SourceBucket, key: string): Promise<string> {
  const hiding = await hidingKeyOf(source, key);
  const cause =
    hiding === undefined ? "" : `. MinIO lists nothing below the object ${JSON.stringify(hiding)} until it is deleted`;
  return `has this object, but has not listed it${cause}`;
}
