/** Tells buckets from what commands and mounts have stored elsewhere. The web console creates files only in buckets. */
import { markerOf } from "../../../core/base/register-name.ts";
import { isBucketName } from "../../buckets/bucket-name.ts";
import type { Entry } from "./model.ts";

/** `name` is that of a file, or of a folder with its final "/". */
export function isInBucket(name: string): boolean {
  return isBucketName(/^\/([^/]+)\//.exec(name)?.[1] ?? "");
}

export function isBucket({ path, isDirectory }: Entry): boolean {
  return isDirectory && isBucketName(path.slice(1).replace(/\/$/, ""));
}

/** The stored name of an entry. A file and a folder may have the same path, but the name of a folder ends with "/". */
export function storedName({ path, isDirectory }: Entry): string {
  return isDirectory ? markerOf(path) : path;
}
