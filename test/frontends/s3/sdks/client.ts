/** What the matrix knows about a client library, and what the library's program must do. */

/**
 * The steps of a program, in order. A program prints `ok STEP` or `fail STEP: REASON` for each, and goes on after a failure.
 *
 * Its environment has S3_ENDPOINT, S3_ACCESS_KEY, S3_SECRET_KEY and S3_BUCKET. S3_REGION is the server's region, for clients that
 * cannot be created without one. S3_LARGE_FILE names a file of 20 MiB. S3_CA_FILE names the certificate to trust, as do the
 * variables that the runtimes read by themselves.
 */
export const STEPS = [
  "create-bucket",
  /** Puts a small object with a content type and user metadata. Its key has a space, a plus sign and an umlaut. */
  "put",
  "get",
  "range",
  /** Puts an object from a stream, and reads it back. */
  "stream",
  /** Puts the large file in parts, and reads it back. */
  "multipart",
  /** Copies the small object, and passes on the metadata that the client has read from it. */
  "copy",
  /** Downloads from a URL that overrides a response header. */
  "presigned-get",
  /** Uploads to a URL that has the options which the client offers, such as a content type. */
  "presigned-put",
  /** Lists five objects in pages of two. */
  "list",
  "tags",
  /** Turns versioning on, writes a key twice, lists its versions and reads the older one. */
  "versions",
  /** Deletes everything in the bucket, with one request if the client can. */
  "bulk-delete",
  "delete-bucket",
] as const;
export type Step = (typeof STEPS)[number];

export interface InstalledClient {
  /** The command that runs the program. It has no network apart from loopback, and an empty home directory. */
  readonly command: readonly string[];
  /** The version that was really installed. */
  readonly version: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface Client {
  /** The name in tests, such as `aws-java-2-sync`. */
  readonly id: string;
  /** The language and the name in the manual. */
  readonly language: string;
  readonly name: string;
  readonly version: string;
  /** The client also runs as a restricted user of a secure cluster that has a region. */
  readonly isOnShortList?: boolean;
  /** Steps for which the library has no call. The matrix creates the bucket for a client that cannot. */
  readonly lacks?: readonly Step[];
  /** Steps that fail on qdfs, with the reasons for the manual. The test fails if such a step passes. */
  readonly exceptions?: Readonly<Partial<Record<Step, string>>>;
  /** Installs `version`, or the newest one, below the directory `cache`, which all clients share and which outlasts the run. */
  install(options: { readonly cache: string; readonly newest: boolean }): Promise<InstalledClient>;
}
