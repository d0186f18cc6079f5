/**
 * Opens a backup, and encodes and decodes its files. Reading takes no lock and writes nothing, so it works on read-only media.
 * A missing, cut or damaged file is a QdfsError CORRUPT. Every other code is a failure of the target.
 */
import { createHash, randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { gunzip, gzip } from "node:zlib";
import * as v from "valibot";
import { newDataKey, openDataKey } from "../../../adapters/storage/files/key-file.ts";
import { SEAL_BYTES, type SealingKey } from "../../../adapters/storage/files/sealing-key.ts";
import { codeOf, ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { parseJson } from "../../../core/base/json.ts";
import { HeapCollector } from "../../../core/base/memory/heap-collector.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { type ByteRange, FILE_BYTES_MAX, type Target } from "../target/target.ts";
import {
  EXPIRY_GUARD,
  FORMAT,
  GENERATION_NAME,
  GENERATIONS,
  Generation,
  HEADER_COPY_FILE,
  HEADER_FILE,
  Header,
  Line,
  type ListReference,
  PACKS,
  type Piece,
  type SavedVersion,
  TEXT_BYTES_MAX,
} from "./records.ts";

/** All pieces are sealed under one name. The hash in its line ties a piece to its place. */
const PIECE = "piece";
const ZLIB_CHUNK_BYTES = 2 ** 18;
/** The buffers, strings and objects that are made for a list take about this many times its size. */
const GARBAGE_FACTOR = 4;

export class Backup {
  readonly target: Target;
  readonly id: string;
  /** The file with which the backup was opened. */
  readonly header: Buffer;
  readonly #key: SealingKey | undefined;
  readonly #collector = new HeapCollector({ monotonicMs: () => performance.now() }, () => Bun.gc(true));

  private constructor(target: Target, id: string, header: Buffer, key: SealingKey | undefined) {
    this.target = target;
    this.id = id;
    this.header = header;
    this.#key = key;
  }

  /** Writes the header into an empty target. Without a key file, the backup is not encrypted. */
  static async create(target: Target, keyFile: string | undefined): Promise<Backup> {
    const key = keyFile === undefined ? null : newDataKey({ current: keyFile });
    const header: Header = { format: FORMAT, id: randomBytes(16).toString("hex"), key };
    await target.put(HEADER_FILE, Buffer.from(`${JSON.stringify(header, undefined, 2)}\n`));
    return await Backup.open(target, keyFile);
  }

  /** @throws QdfsError NOT_FOUND, CORRUPT, CLIENT_TOO_OLD, WRONG_KEY, LOCAL_FILE */
  static async open(target: Target, keyFile: string | undefined): Promise<Backup> {
    try {
      return await Backup.#openWith(HEADER_FILE, target, keyFile);
    } catch (error) {
      const mayBeDamage = ["NOT_FOUND", "CORRUPT", "WRONG_KEY"].includes(codeOf(error) ?? "");
      if (!mayBeDamage || !(await Backup.#openWith(HEADER_COPY_FILE, target, keyFile).catch(ignoreFailure))) throw error;
      throw new QdfsError(
        "CORRUPT",
        `${target.address}/${HEADER_FILE} is ${codeOf(error) === "NOT_FOUND" ? "missing" : "damaged"}`,
        {
          hint: `${HEADER_COPY_FILE} is intact; copy it to that name`,
        },
      );
    }
  }

  static async #openWith(headerFile: string, target: Target, keyFile: string | undefined): Promise<Backup> {
    const { address } = target;
    const { id, key, bytes } = await readHeader(target, headerFile);
    if (key === null && keyFile === undefined) return new Backup(target, id, bytes, undefined);
    // Anybody who can write to the target can forge a plain backup, so a reader who expects an encrypted one must be told.
    if (key === null)
      throw new QdfsError("WRONG_KEY", `the backup in ${address} is not encrypted, but a key was given`, {
        hint: "if it was made with --plain, leave out --backup-key and QDFS_BACKUP_KEY_FILE",
      });
    if (keyFile === undefined)
      throw new QdfsError("WRONG_KEY", `the backup in ${address} is encrypted`, { hint: "name its key with --backup-key FILE" });
    const opened = openDataKey(key, { current: keyFile });
    if (opened === undefined) throw new QdfsError("WRONG_KEY", `${keyFile} is not the key of the backup in ${address}`);
    return new Backup(target, id, bytes, opened.key);
  }

  get isEncrypted(): boolean {
    return this.#key !== undefined;
  }

  /** By how much a stored piece is longer than its content. */
  get sealBytes(): number {
    return this.isEncrypted ? SEAL_BYTES : 0;
  }

  /** Oldest first. */
  async generationNames(): Promise<readonly string[]> {
    const names = await Array.fromAsync(this.target.list(GENERATIONS), ({ name }) => name.slice(GENERATIONS.length));
    return [...new Set(names)].filter((name) => GENERATION_NAME.test(name) && name !== EXPIRY_GUARD).sort();
  }

  async readGeneration(name: string): Promise<Generation> {
    const file = GENERATIONS + name;
    const generation = this.#parse(Generation, file, (await this.readText(file)).toString());
    if (generation.name !== name) throw this.#corrupt(file, "holds another generation");
    return generation;
  }

  /** The lines of one list, in the byte order of their paths. */
  async readList({ name, sha256 }: ListReference): Promise<readonly Line[]> {
    const bytes = await this.readText(name, sha256);
    const texts = bytes.toString().split("\n").slice(0, -1);
    return texts.map((text) => this.#parse(Line, name, text));
  }

  /** Yields the verified content of a version, with one request for each piece. */
  async *content({ pieces }: SavedVersion): AsyncGenerator<Uint8Array> {
    for (const piece of pieces) yield await this.readPiece(piece);
  }

  async readPiece(piece: Piece): Promise<Uint8Array> {
    return this.openPiece(piece, await this.readPack(piece.pack, piece));
  }

  /** Reads stored bytes for `openPiece`, so that neighbouring pieces need only one request. A cut pack returns fewer bytes. */
  async readPack(id: string, range?: ByteRange): Promise<Buffer> {
    return await this.#read(PACKS + id, range);
  }

  /** Decrypts a piece in place, which overwrites `stored`, and verifies it. */
  openPiece({ pack, length, sha256 }: Piece, stored: Uint8Array): Uint8Array {
    if (stored.length !== length || length <= this.sealBytes) throw this.#corrupt(PACKS + pack, "is cut off");
    const content = stored.subarray(0, length - this.sealBytes);
    const opening = this.#key?.opening(PIECE, stored.subarray(content.length));
    opening?.update(content, content);
    if (opening?.isWhole() === false || sha256Of(content) !== sha256) throw this.#corrupt(PACKS + pack, "is damaged");
    return content;
  }

  /** Writes the stored form of a piece to the start of `into`. */
  sealPiece(content: Uint8Array, into: Uint8Array): void {
    const sealing = this.#key?.sealing(PIECE);
    if (sealing === undefined) into.set(content);
    else {
      sealing.update(content, into);
      into.set(sealing.end(), content.length);
    }
  }

  /** Reads, decrypts and decompresses a list or a generation. */
  async readText(name: string, sha256?: string): Promise<Buffer> {
    const stored = await this.#read(name);
    const zipped = this.#key === undefined ? stored : this.#key.open(name, stored);
    if (zipped === undefined || zipped.length === 0 || (sha256 !== undefined && sha256Of(stored) !== sha256))
      throw this.#corrupt(name, "is damaged");
    const text = await promisify(gunzip)(zipped, { maxOutputLength: TEXT_BYTES_MAX, chunkSize: ZLIB_CHUNK_BYTES }).catch(() => {
      throw this.#corrupt(name, "is damaged");
    });
    this.#collector.moved(GARBAGE_FACTOR * text.length);
    return text;
  }

  /** Compresses, encrypts and stores a list or a generation. */
  async writeText(name: string, text: Uint8Array): Promise<Pick<ListReference, "sizeBytes" | "sha256">> {
    const zipped = await promisify(gzip)(text, { level: 1, chunkSize: ZLIB_CHUNK_BYTES });
    const stored = this.#key?.seal(name, zipped) ?? zipped;
    if (text.length > TEXT_BYTES_MAX || stored.length > FILE_BYTES_MAX)
      throw new QdfsError("BAD_REQUEST", `${name} would be too large for a file of a backup`);
    await this.target.put(name, stored);
    this.#collector.moved(GARBAGE_FACTOR * text.length);
    return { sizeBytes: stored.length, sha256: sha256Of(stored) };
  }

  async #read(name: string, range?: ByteRange): Promise<Buffer> {
    const bytes = await this.target.get(name, range);
    if (bytes === undefined) throw this.#corrupt(name, "is missing");
    return bytes;
  }

  /** Returns the parsed JSON itself, because valibot's output lacks keys such as "constructor", which metadata may have. */
  #parse<Value>(schema: v.GenericSchema<Value>, name: string, text: string): Value {
    const value = parseJson(text);
    if (v.is(schema, value)) return value;
    const [issue] = v.safeParse(schema, value, { abortEarly: true }).issues ?? [];
    const field = issue && v.getDotPath(issue);
    throw this.#corrupt(name, field ? `has the unknown or invalid field ${JSON.stringify(field)}` : "is damaged");
  }

  #corrupt(name: string, why: string): QdfsError {
    return new QdfsError("CORRUPT", `${this.target.address}/${name} ${why}`, { file: name });
  }
}

async function readHeader(target: Target, file: string): Promise<Header & { readonly bytes: Buffer }> {
  const bytes = await target.get(file);
  if (bytes === undefined)
    throw new QdfsError("NOT_FOUND", `there is no backup in ${target.address}: it has no ${HEADER_FILE}`, {
      hint: "check the name, and that the disk is mounted. `qdfs backup --to TARGET --init` starts a new backup",
    });
  const header = parseJson(bytes.toString());
  if (v.is(v.pick(Header, ["format"]), header) && header.format > FORMAT)
    throw new QdfsError(
      "CLIENT_TOO_OLD",
      `the backup in ${target.address} has format ${header.format}, which needs a newer qdfs`,
    );
  if (v.is(Header, header) && header.format === FORMAT) return { ...header, bytes };
  throw new QdfsError("CORRUPT", `${target.address}/${HEADER_FILE} is damaged`);
}

/** The lists that may have paths which begin with `prefix`. */
export function listsWith({ lists }: Generation, prefix: string): readonly ListReference[] {
  return lists.filter(
    ({ first, last }) => compareUtf8(last, prefix) >= 0 && (first.startsWith(prefix) || compareUtf8(first, prefix) < 0),
  );
}

export function sha256Of(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}
