/** The mount's state for one file or directory that the kernel has looked up. */
import type { Path } from "../../core/base/ids.ts";
import { markerOf } from "../../core/base/register-name.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { KernelCache } from "./kernel-cache.ts";
import type { OpenFile } from "./open-file.ts";
import type { FileType, NodeId, Owner, Time } from "./types.ts";
import type { FoundEntry, Place, View } from "./view.ts";

/** Changes of attributes that are not stored yet. Null removes a key of the metadata. */
export interface Changes {
  readonly mode?: number;
  readonly owner?: Owner;
  readonly modified?: Time;
  readonly metadata?: Readonly<Record<string, string | null>>;
}

/**
 * How a node relates to its name. `named`: the name refers to this node. `displaced`: another client has removed the name, or
 * stored something that this node cannot follow; writes to the node are still committed. `unlinked`: a local program has removed
 * the file; writes stay local.
 */
export type NameState = "named" | "displaced" | "unlinked";

export class Node implements Place {
  readonly id: NodeId;
  readonly type: FileType;
  readonly view: View;
  readonly #register: Path | undefined;
  /** Undefined for the root, whose `name` is its full path. */
  parent: Node | undefined;
  name: string;
  standing: NameState = "named";
  /** For a directory: the known nodes of its entries, by name. Displaced and unlinked nodes are not included. */
  readonly children: Map<string, Node> | undefined;
  /** Reference count, held by the kernel, open handles and child nodes. */
  references = 0;

  /** The version in the cluster. Undefined for a directory without a marker, or a new file that is not committed yet. */
  stored: Version | undefined;
  /** The id that a new file gets with its first commit. */
  newFileId: string | undefined;
  /** True if this mount created the file under its current name with O_EXCL. */
  isExclusive = false;
  /** How often this mount has saved the file, and the monotonic time at which the last save or the creation ended. */
  commits = 0;
  committedMs = 0;
  /** Attribute changes that will be stored with the file's next commit. */
  pending: Changes | undefined;
  file: OpenFile | undefined;
  /** What a symbolic link points to, once it is known. */
  target: Uint8Array | undefined;
  /** When the read began that last confirmed `stored`, by the monotonic clock. */
  checkedMs = 0;
  /** The ctime: when the node last changed, including changes that create no version. */
  changedAtMs: number;
  /** For a directory: when its entries last changed according to a SuperNode, in microseconds. 0 if unknown. */
  entriesChangedAtUs: number;
  /** For a directory: when this mount last added or removed an entry. Kept only in memory. */
  touchedAtMs: number | undefined;
  /** For a directory: how often this mount has added or removed an entry. */
  touches = 0;

  readonly cache = new KernelCache();

  constructor(id: NodeId, parent: Node | undefined, name: string, found: FoundEntry, nowMs: number) {
    this.id = id;
    this.parent = parent;
    this.name = name;
    this.type = found.type;
    this.view = found.view;
    this.#register = found.register;
    this.children = found.type === "directory" ? new Map() : undefined;
    this.stored = found.version;
    this.entriesChangedAtUs = found.changedAtUs ?? 0;
    this.changedAtMs = found.version?.writtenAtMs ?? nowMs;
  }

  get path(): Path {
    return this.parent === undefined ? this.name : this.parent.pathOf(this.name);
  }

  /** The path of an entry of this directory. */
  pathOf(name: string): Path {
    return markerOf(this.path) + name;
  }

  /** The name under which the cluster keeps `stored`. For a directory, that is its marker. */
  get register(): Path {
    return this.#register ?? (this.type === "directory" ? markerOf(this.path) : this.path);
  }

  /** The type to expect when the name is looked up again. Undefined for `.versions`, which does not exist in the cluster. */
  get was(): FileType | undefined {
    return this.view === this.parent?.view ? this.type : undefined;
  }

  /** Whether the file has uncommitted content changes. */
  get isDirty(): boolean {
    return this.file !== undefined && this.file.edit.kind !== "none";
  }

  /** Whether the node must stay on its version instead of following a newer one, so that two writers' pages are never mixed. */
  get isPinned(): boolean {
    if (this.file?.followsLocks) return this.isDirty;
    return this.isDirty || (this.file?.handles.values().some(({ writes, appends }) => writes && !appends) ?? false);
  }
}
