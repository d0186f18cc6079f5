/** Buckets on the command line: the NAME of `qdfs bucket`, and `--bucket`, which creates one before the first client comes. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { isExact, parseDirectoryPath } from "../../core/base/path.ts";
import { typedPath } from "../../core/base/typed-path.ts";
import { brokenNameRule, isBucketName } from "../../frontends/buckets/bucket-name.ts";
import type { WantedBucket } from "../../host/provisioning/wanted-buckets.ts";

const ACCESS: ReadonlyMap<string, boolean | undefined> = new Map([
  ["", undefined],
  [":public", true],
  [":private", false],
]);

/** Also takes the spellings of S3, such as `s3://photos`. @throws QdfsError BAD_PATH */
function parsePlace(typed: string): string {
  return parseDirectoryPath(/^(?:s3|arn):/.test(typed) ? typedPath(typed) : typed);
}

/** The directory to which a key or a token is limited. @throws QdfsError BAD_USAGE, BAD_PATH */
export function parsePrefix(typed: string): string {
  if (isExact(typed) || !/[*?]/.test(typed)) return parsePlace(typed);
  throw new QdfsError("BAD_USAGE", `--prefix takes a directory, not a pattern such as ${JSON.stringify(typed)}`, {
    hint: "it covers everything below the directory. If the name really has * or ?, put exact: before its path",
  });
}

/** @throws QdfsError BAD_USAGE, BAD_PATH */
export function parseBucketName(typed: string): string {
  const name = parsePlace(typed).slice(1);
  if (name !== "" && !name.includes("/")) return name;
  throw new QdfsError("BAD_USAGE", `${typed} is not a bucket: only top-level directories are, such as /photos`);
}

export function bucketOption() {
  return Option.Array("--bucket", [], {
    description:
      "NAME[:public|:private] create this bucket if it is missing; public: anybody may read its objects; may be repeated",
  });
}

/** `source`: what errors call the place where `text` was written. @throws QdfsError BAD_USAGE */
export function parseBucket(text: string, source = "--bucket"): WantedBucket {
  const [, name = "", access = ""] = /^([^:]*)(.*)$/s.exec(text) ?? [];
  const refusal = (why: string) => new QdfsError("BAD_USAGE", `${source} cannot take ${JSON.stringify(text)}: ${why}`);
  if (!isBucketName(name)) throw refusal(`t${brokenNameRule(name).slice(1, -1)}`);
  if (!ACCESS.has(access)) throw refusal("only :public or :private may follow the name");
  return { name, publicRead: ACCESS.get(access) };
}
