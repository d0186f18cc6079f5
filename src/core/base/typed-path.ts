/** The spellings in which people type or paste a place in the store. All fields of the web console accept the same ones. Pure. */
import { markerOf } from "./register-name.ts";

/** Turns `photos/a`, `s3://photos/a`, `qdfs:/photos/a` and `arn:aws:s3:::photos/a` into `/photos/a`. The key stays as it is. */
export function typedPath(text: string): string {
  return text.trimStart().replace(/^(?:s3a?:\/\/|arn:aws:s3:::|qdfs:\/|\/)?/i, "/");
}

/** The marker of a folder, such as `/photos/2024/`. The text may also end in `/`, or in `/*` as in a policy. */
export function typedFolder(text: string): string {
  return markerOf(typedPath(text.trim()).replace(/(?<=\/)\*$/, ""));
}

/** Why a path is most likely mistyped, as a sentence. S3 allows such names, so the path is right if something has that name. */
export function likelyMistake(path: string): string | undefined {
  if (/^\/https?:\/\//i.test(path)) return "Write the bucket and the path, as in photos/2024, without the server's address.";
  if (/[*?]/.test(path)) return "Wildcards do not work here: * and ? stand for themselves.";
  if (path.includes("//")) return "Two slashes in a row mean a folder without a name.";
  if (path.includes("\\")) return "Folders are separated by /, not by a backslash.";
  if (/\/\.\.?\//.test(path)) return "The names . and .. have no special meaning here.";
  if (/\/\s|\s$/.test(path)) return "A space at the start or the end of a name is a part of that name.";
  return undefined;
}

/** The prefix of keys that a text stands for in a bucket. It may be a whole path, which must then begin with `/` or a scheme. */
export function typedPrefix(text: string, bucket: string): { readonly prefix: string; readonly mistake: string | undefined } {
  const typed = text.trim().replace(/(?<=\/)\*$/, "");
  const path = typedPath(typed);
  if (path === `/${typed}` || !`${path}/`.startsWith(`/${bucket}/`))
    return { prefix: typed, mistake: prefixMistake(typed, bucket) };
  return { prefix: path.slice(bucket.length + 2), mistake: likelyMistake(path) };
}

/** As `likelyMistake`, for a prefix of the keys in a bucket. */
export function prefixMistake(prefix: string, bucket: string): string | undefined {
  if (prefix.startsWith(`${bucket}/`)) return "A prefix begins after the name of the bucket.";
  if (typedPath(prefix) !== `/${prefix.trimStart()}`) return "A prefix begins without a slash, a scheme or the name of a bucket.";
  return likelyMistake(`/${prefix}`);
}
