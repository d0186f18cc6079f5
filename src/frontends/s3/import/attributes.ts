/** Translates the headers of an object at another service into the attributes of its copy. */
import type { ObjectAttributes } from "../../../client/objects.ts";
import { STORAGE_CLASSES } from "../../../core/wire/object-labels.ts";
import { attributesIn, STORAGE_CLASS } from "../../s3-protocol/attributes.ts";

/** MinIO stores and returns headers with this prefix like user metadata. */
export const MINIO_META = "x-minio-meta-";

/** @throws S3Error as `attributesIn` */
export function importedAttributes(all: ReadonlyMap<string, string>): ObjectAttributes {
  const headers = new Map(all);
  // An unknown class, such as the name of a MinIO tier, says only where the other service keeps the object.
  if (!STORAGE_CLASSES.includes(all.get(STORAGE_CLASS)?.toUpperCase() ?? "")) headers.delete(STORAGE_CLASS);
  const attributes = attributesIn({ request: { headers } });
  const ofMinio = Object.fromEntries(all.entries().filter(([name]) => name.startsWith(MINIO_META)));
  return { ...attributes, headers: { ...attributes.headers, ...ofMinio } };
}
