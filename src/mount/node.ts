/** What a mount knows of a file or directory that the kernel knows. */
import type { Path } from "../base/ids.ts";
import { markerOf } from "../base/register-name.ts";
import type { Version } from "../wire/messages.ts";
import { KernelCache } from "./kernel-cache.ts";
import type { OpenFile } from "./open-file.ts";
import type { FileType, NodeId, Owner, Time } from "./types.ts";
import type { Found, Place, View } from "./view.ts";

/** Changes of attributes that are not stored yet. Null removes a key of the metadata. */
export interface Changes {
  readonly mode?: number;
  readonly owner?: Owner;
  readonly modified?: Time;
  readonly metadata?: Readonly<Record<string, string | null>>;
}

/**
 * `named`: its name stands for it. `displaced`: somebody elsewhere has removed the name, or stored something that this node
 * cannot follow. What is written to it is still committed. `unlinked`: a program has removed it here, and what is written stays
 * local.
 */
export type Standing = "named" | "displaced" | "unlinked";

export class Node implements Place {
  readonly id: NodeId;
  readonly type: FileType;
  readonly view: View;
  readonly #register: Path | undefined;
  /** The root has none, and its path as its name. */
  parent: Node | undefined;
  name: string;
  standing: Standing = "named";
  /** The nodes of its entries that are named. */
  readonly children: Map<string, Node> | undefined;
  /** Those of the kernel, of handles, and of the nodes below it. */
  references = 0;

  /** Undefined: a directory without a marker, or a file that was created and not committed yet. */
  stored: Version | undefined;
  /** The id that a new file gets with its first commit. */
  newFileId: string | undefined;
  /** This mount has created it under its present name, with O_EXCL. */
  isExclusive = false;
  /** Its saves by this mount, and when the last one or its creation ended, by the monotonic clock. */
  commits = 0;
  committedMs = 0;
  /** Of a file with changes that are not committed. They are stored with them. */
  pending: Changes | undefined;
  file: OpenFile | undefined;
  /** What a symbolic link points to, once it is known. */
  target: Uint8Array | undefined;
  /** When the read began that last confirmed `stored`, by the monotonic clock. */
  checkedMs = 0;
  /** When it was last changed, also by a call that makes no version. */
  changedAtMs: number;
  /** Of a directory: when its entries last changed, in microseconds, as far as a SuperNode has said. 0: unknown. */
  entriesChangedAtUs: number;
  /** When this mount last added or removed an entry of a directory. That is not stored. */
  touchedAtMs: number | undefined;
  /** How often it has done that. */
  touches = 0;

  readonly cache = new KernelCache();

  constructor(id: NodeId, parent: Node | undefined, name: string, found: Found, nowMs: number) {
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

  /** Of an entry of this directory. */
  pathOf(name: string): Path {
    return markerOf(this.path) + name;
  }

  /** The register that has `stored`. */
  get register(): Path {
    return this.#register ?? (this.type === "directory" ? markerOf(this.path) : this.path);
  }

  /** What to expect of its name. `.versions` is nothing in the cluster. */
  get was(): FileType | undefined {
    return this.view === this.parent?.view ? this.type : undefined;
  }

  /** It has content that only this mount knows. */
  get isDirty(): boolean {
    return this.file !== undefined && this.file.edit.kind !== "none";
  }

  /** It must keep its version, so that the pages of two writers are never mixed. */
  get isPinned(): boolean {
    if (this.file?.followsLocks) return this.isDirty;
    return this.isDirty || (this.file?.handles.values().some(({ writes, appends }) => writes && !appends) ?? false);
  }
}
