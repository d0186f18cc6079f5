/** What a mirror reads from its source, besides what an import reads. */
import * as v from "valibot";
import { isOperatingFailure } from "../../../core/base/errors.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import type { Ancestor, WithheldSettings } from "../../buckets/mirrors.ts";
import { Connection, type ConnectionOptions, refusalIn, wrongAnswer } from "../../s3-client/connection.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import { RemoteBucket } from "../../s3-client/remote-bucket.ts";
import type { SourceBucket } from "../../s3-client/source.ts";
import type { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { isUnreadable } from "../import/settings.ts";

export interface SourceVersion extends RemoteObject {
  /** A checksum of the tags and the lock (`fingerprintOf`). Only the change feed has it. */
  readonly fingerprint?: string | undefined;
}

/** An object as the source has it. */
export interface SourceKey {
  readonly key: string;
  /** Oldest first. Empty: the source has no such object. */
  readonly versions: readonly SourceVersion[];
  /** There are older versions than these. */
  readonly isPartial?: boolean;
}

export interface Identity {
  readonly clusterId: string;
  /** When the bucket was created. Undefined: it is only a directory. */
  readonly createdAt?: string | undefined;
}

/** The mirror that fills the source's bucket, or has filled it. The time is by the clock of that mirror. */
export interface SourceMirror {
  readonly ancestors: readonly Ancestor[];
  readonly completeAtMs: number;
  readonly isEnded: boolean;
  readonly withheld?: WithheldSettings;
}

/** A page of the change feed. See RevisionsReply in cluster.proto. */
export interface Changes {
  readonly identity: Identity;
  readonly mirror?: SourceMirror | undefined;
  readonly hasVersions: boolean;
  /** A source with an old qdfs does not report this setting. */
  readonly dropsLeadingSlashes?: boolean | undefined;
  /** Changes whenever the cluster is restored from a snapshot. A source with an old qdfs does not report it. */
  readonly restoreId?: string | undefined;
  readonly position: string;
  readonly isGap: boolean;
  readonly hasMore: boolean;
  readonly isComplete: boolean;
  readonly keys: readonly SourceKey[];
}

export interface MirrorSource extends SourceBucket {
  /** `https://HOST[:PORT]/BUCKET` */
  readonly address: string;
  /** The changes after a position. Undefined: the source has no change feed. */
  changes(after: string): Promise<Changes | undefined>;
  /** The versions of one object, as `list` would give them. */
  versionsOf(key: string, withVersions: boolean): Promise<readonly RemoteObject[]>;
  /** A GET may silently leave out the tags that the key may not read, so this asks for those of one object. */
  hidesTags?(withVersions: boolean): Promise<boolean>;
  /** The headers that a GET of the version returns. */
  headers(object: RemoteObject): Promise<ReadonlyMap<string, string>>;
}

/** A listing for one key also has other keys that begin with it, so its pages are small. */
const KEY_PAGE_MAX = 50;

export class RemoteSource extends RemoteBucket implements MirrorSource {
  async changes(after: string): Promise<Changes | undefined> {
    try {
      // Other services ignore the unknown parameter, and list the bucket.
      const roots = ["ChangesResult", "ListBucketResult"];
      const answer = await this.xml("", roots, `after=${uriEncoded(after)}`, "max-keys=1", "qdfs-changes");
      return answer.name === "ChangesResult" ? parseChanges(answer) : undefined;
    } catch (error) {
      if (isUnreadable(error) || refusalIn(error).status === 400) return undefined;
      throw error;
    }
  }

  async hidesTags(withVersions: boolean): Promise<boolean> {
    for await (const versions of this.list("", withVersions, KEY_PAGE_MAX)) {
      const object = versions.findLast(({ isDeleteMarker }) => !isDeleteMarker);
      if (object === undefined) continue;
      try {
        await this.tags(object);
        return false;
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        // Any other refusal means that the object is gone, or that the service has no tags.
        return (refusalIn(error).status ?? 403) === 403;
      }
    }
    return false;
  }

  async versionsOf(key: string, withVersions: boolean): Promise<readonly RemoteObject[]> {
    let isThere: boolean | undefined;
    for await (const versions of this.list(key, withVersions, KEY_PAGE_MAX)) {
      if (versions[0]?.key === key) return versions;
      // A sorted listing has the key first, but not all services sort.
      isThere ??= await this.has(key);
      if (!isThere) break;
    }
    return [];
  }
}

/** The names of the buckets that the access key may see. */
export async function listBuckets(options: ConnectionOptions): Promise<readonly string[]> {
  const connection = new Connection(options);
  const answer = await connection.retrying(() => connection.getXml("/", "the list of buckets", ["ListAllMyBucketsResult"]));
  return (answer.first("Buckets")?.all("Bucket") ?? []).flatMap((bucket) => bucket.textOf("Name") ?? []);
}

const Text = v.pipe(v.string(), v.nonEmpty());
const Flag = v.pipe(
  v.picklist(["true", "false"]),
  v.transform((text) => text === "true"),
);
const Page = v.object({
  ClusterId: Text,
  CreationDate: v.optional(Text),
  Versioning: v.optional(Text),
  DropsLeadingSlashes: v.optional(Flag),
  RestoreId: v.optional(v.pipe(Text, v.maxLength(200))),
  Position: v.pipe(Text, v.maxLength(200)),
  IsGap: Flag,
  IsTruncated: Flag,
  IsComplete: Flag,
});
const Time = v.pipe(Text, v.transform(Date.parse), v.finite());
const Name = v.pipe(Text, v.maxLength(100));
const Mirror = v.object({ CompleteAsOf: Time, IsEnded: Flag, WithholdsSuspension: v.optional(Flag, "false") });
const WithheldRule = v.object({ Key: Name });
const MirrorAncestor = v.object({ ClusterId: Name, Bucket: Name, CreationDate: v.optional(Name) });
const Change = v.object({ Key: Text, IsTruncated: Flag });
const Version = v.object({
  VersionId: v.optional(Text),
  LastModified: Text,
  IsDeleteMarker: v.optional(Flag, "false"),
  ETag: v.optional(v.string(), ""),
  Size: v.optional(v.pipe(v.string(), v.regex(/^\d{1,15}$/)), "0"),
  Fingerprint: v.optional(Text),
});

function parseChanges(node: XmlNode): Changes {
  const page = parsed(Page, node);
  return {
    identity: { clusterId: page.ClusterId, createdAt: page.CreationDate },
    mirror: node.all("Mirror").map(parseMirror)[0],
    hasVersions: page.Versioning !== undefined,
    dropsLeadingSlashes: page.DropsLeadingSlashes,
    restoreId: page.RestoreId,
    position: page.Position,
    isGap: page.IsGap,
    hasMore: page.IsTruncated,
    isComplete: page.IsComplete,
    keys: node.all("Change").map(parseChange),
  };
}

function parseMirror(node: XmlNode): SourceMirror {
  const { CompleteAsOf, IsEnded, WithholdsSuspension } = parsed(Mirror, node);
  const ancestors = node.all("Ancestor").map((one): Ancestor => {
    const { ClusterId, Bucket, CreationDate } = parsed(MirrorAncestor, one);
    return { clusterId: ClusterId, bucket: Bucket, createdAt: CreationDate };
  });
  const withheld = {
    isSuspended: WithholdsSuspension,
    rules: node.all("WithheldRule").map((one) => parsed(WithheldRule, one).Key),
  };
  return { ancestors, completeAtMs: CompleteAsOf, isEnded: IsEnded, withheld };
}

function parseChange(node: XmlNode): SourceKey {
  const { Key: key, IsTruncated: isPartial } = parsed(Change, node);
  const versions = node.all("Version").map((one): SourceVersion => {
    const { VersionId, LastModified, IsDeleteMarker, ETag, Size, Fingerprint } = parsed(Version, one);
    const content = { etag: ETag, sizeBytes: Number(Size), fingerprint: Fingerprint };
    return { key, versionId: VersionId, modifiedAt: LastModified, isDeleteMarker: IsDeleteMarker, ...content };
  });
  return { key, versions: versions.toReversed(), isPartial };
}

function parsed<Schema extends v.GenericSchema>(schema: Schema, { children }: XmlNode): v.InferOutput<Schema> {
  const result = v.safeParse(schema, Object.fromEntries(children.map(({ name, text }) => [name, text])));
  if (!result.success) throw wrongAnswer("the change feed of the source is malformed");
  return result.output;
}
