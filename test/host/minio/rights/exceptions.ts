/** The decisions in which qdfs may differ from MinIO although the move does not name them. */
import type { Caller } from "./generate.ts";
import { LOCKED } from "./probes.ts";

export interface Difference {
  readonly caller: Caller;
  readonly operation: string;
  readonly place: string;
  readonly allowedBy: "qdfs" | "MinIO";
  /** The message with which qdfs refused. */
  readonly refusal: string;
  /** The policies of the caller and of the bucket, as JSON. */
  readonly policies: string;
  /** Whether MinIO allowed a request in the same place. */
  minioAllowed(operation: string, caller: Caller): boolean;
}

interface Exception {
  readonly reason: string;
  /** Undefined: the exception holds in both directions. */
  readonly allowedBy?: Difference["allowedBy"];
  covers(difference: Difference): boolean;
}

export const ANONYMOUS: Caller = { policies: {} };

function couldDo({ caller, minioAllowed }: Difference, operation: string): boolean {
  return minioAllowed(operation, caller) || minioAllowed(operation, ANONYMOUS);
}

export const EXCEPTIONS: readonly Exception[] = [
  {
    reason: "A bucket policy for everybody also applies to users, as in S3. On MinIO, they got the same by not signing.",
    allowedBy: "qdfs",
    covers: ({ operation, minioAllowed }) => minioAllowed(operation, ANONYMOUS),
  },
  {
    reason:
      "MinIO has no ACLs. Its calls for them do nothing, and need the rights for bucket policies. qdfs requires S3's actions. " +
      "Other probes show that an ACL publishes nothing.",
    covers: ({ operation }) => /^(Get|Put)(Object|Bucket)Acl$/.test(operation),
  },
  {
    reason: "A listing without a prefix counts as one with an empty prefix, which has the same result and which MinIO allowed.",
    allowedBy: "qdfs",
    covers: (one) => couldDo(one, `${one.operation} with an empty prefix`),
  },
  {
    reason: "A user who may list a part of a bucket sees the name of that bucket, so that browsers of S3 can open it.",
    allowedBy: "qdfs",
    covers: ({ operation, policies }) => operation === "ListBuckets" && /s3:(prefix|delimiter|max-keys)/.test(policies),
  },
  {
    reason: "MinIO compares the source of a copy as it is spelled. It allowed the same copy without the slash.",
    allowedBy: "qdfs",
    covers: (one) => one.operation === "CopyObject with a leading slash" && couldDo(one, "CopyObject"),
  },
  {
    reason: "Conditions on MinIO do not see the tags of a copy. It allowed reading the object and uploading it with these tags.",
    allowedBy: "qdfs",
    covers: (one) =>
      one.operation === "CopyObject with tags" && couldDo(one, "GetObject with tags") && couldDo(one, "PutObject with tags"),
  },
  {
    reason: "Conditions on MinIO do not see the versions in a batch. It allowed deleting the same version in a single request.",
    allowedBy: "qdfs",
    covers: (one) => one.operation === "DeleteObjects of a version" && couldDo(one, "DeleteObject of a version"),
  },
  {
    reason: "In a bucket without versioning, deleting the version `null` is a plain delete, which MinIO allowed.",
    allowedBy: "qdfs",
    covers: (one) =>
      /^DeleteObjects? of a version/.test(one.operation) && !one.place.startsWith(LOCKED) && couldDo(one, "DeleteObject"),
  },
  {
    reason:
      "Conditions on tags and encryption are checked when a multipart upload begins. MinIO also checks them for each part, " +
      "which cannot have these headers, so it refuses even the uploads that the policy is written to allow.",
    allowedBy: "qdfs",
    covers: ({ operation, policies }) =>
      /^(UploadPart|CompleteMultipartUpload)/.test(operation) && /RequestObjectTag|server-side-encryption/.test(policies),
  },
];
