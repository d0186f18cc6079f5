import { existsSync } from "node:fs";
import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { codeOf, Exit, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { isExact, parseDirectoryPath, parseVersionedPath } from "../../../core/base/path.ts";
import { isMarker } from "../../../core/base/register-name.ts";
import { oneLine } from "../../../core/base/text.ts";
import { formatSize } from "../../../core/base/units.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import { refuseCustomerKey } from "../../../core/register/customer-key.ts";
import { isLocalDirectory, readWholeContent, withLocalFile } from "../../../host/local/local-source.ts";
import { ClusterSide } from "../../../host/sync/cluster-side.ts";
import { checksumOfContent, comparisons } from "../../../host/sync/compare.ts";
import { isDirectory } from "../../../host/sync/existence.ts";
import { LocalSide } from "../../../host/sync/local-side.ts";
import { LackingProperties, NO_PROPERTIES, type Properties } from "../../../host/sync/properties.ts";
import type { TreeItem, TreeSide } from "../../../host/sync/side.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { compatibilityFlag } from "../../flags/options.ts";
import { type Location, parseLocation } from "../../locations/clusters.ts";
import { followLinks } from "../../locations/links.ts";
import { onVersion, type TypedFile } from "../../locations/typed-files.ts";
import { BatchReport } from "../../output/batch-report.ts";
import type { Output } from "../../output/output.ts";

/** Larger files are compared, but their lines are not shown. */
const TEXT_BYTES_MAX = 16 * 2 ** 20;
/** Time and memory grow with the square of the number of different lines. This many lines take a few seconds. */
const DIFFERENT_LINES_MAX = 10_000;

interface ComparedFile {
  readonly path: string;
  /** The path, and in a cluster the version. */
  readonly location: string;
  readonly sizeBytes: number;
  readonly properties: Properties;
  readonly checksum: () => Promise<string>;
  read(): Promise<Uint8Array>;
}

export class DiffCommand extends ClientCommand {
  static override paths = [["diff"]];
  static override usage = Command.Usage({
    details: `
      Compares the content of two files, and shows the differing lines of text files. For two directories, it lists the files
      that exist in only one of them, and those that differ.

      A path that begins with / is in the cluster, and any other path is local. If one path is written as qdfs:/PATH or
      NAME:/PATH, as for sync, the other one is local even if it begins with /.

      If two files have the same content, but only one of them has a content type, headers, metadata, tags, a lock, an ACL or an
      owner, the command says so on standard error. Earlier versions and bucket settings are not compared.

      The exit code is 0 if the content is the same, and 11 if it differs. Any other code means that the comparison failed (see
      \`qdfs help exit-codes\`).
    `,
    examples: [
      ["What has changed since version 2", "$0 diff /notes.txt@2 /notes.txt"],
      ["A local file and its copy", "$0 diff notes.txt /notes.txt"],
      ["A local directory and its copy", "$0 diff photos /photos"],
      ["The same, if the local path begins with /", "$0 diff /home/me/photos qdfs:/photos"],
    ],
  });

  readonly recursive = compatibilityFlag("-r,--recursive");
  readonly unified = compatibilityFlag("-u,--unified");
  readonly first = Option.String({ name: "A" });
  readonly second = Option.String({ name: "B" });

  readonly #lacks = { a: new LackingProperties(), b: new LackingProperties() };

  override async run(output: Output): Promise<Exit> {
    const [a, b] = locationsOf(this.first, this.second);
    return await this.withClients(a, b, async (clientOfA, clientOfB) => {
      const [inA, inB] = await Promise.all([opened(clientOfA, output, this.first, a), opened(clientOfB, output, this.second, b)]);
      if ("items" in inA) {
        if ("items" in inB) return await this.#compareTrees(output, inA, inB);
        throw new QdfsError("BAD_USAGE", `${this.first} is a directory, but ${this.second} is a file`);
      }
      if (!("items" in inB)) return await this.#compareFiles(output, inA, inB);
      throw new QdfsError("BAD_USAGE", `${this.first} is a file, but ${this.second} is a directory`);
    });
  }

  async #compareFiles(output: Output, a: ComparedFile, b: ComparedFile): Promise<Exit> {
    if (a.sizeBytes === b.sizeBytes && (await a.checksum()) === (await b.checksum())) {
      this.#lacks.a.compare(b.path, b.properties, a.properties);
      this.#lacks.b.compare(a.path, a.properties, b.properties);
      this.#sayLacks(output);
      return Exit.DONE;
    }
    const { json, quiet } = output.options;
    const lines = json || quiet ? undefined : await linesOf(a, b);
    if (lines === undefined) output.row({ path: a.location, difference: "content" }, differ(a, b));
    else await output.bytes(Buffer.from(`${lines}\n`)); // byte for byte, so that others can apply the patch
    return Exit.VIOLATION;
  }

  async #compareTrees(output: Output, a: TreeSide, b: TreeSide): Promise<Exit> {
    const report = new BatchReport(output);
    let found = 0;
    const compared = comparisons(a, b, (location, failure) => report.fail(location, failure));
    await inParallel(
      compared,
      { count: FILES_IN_FLIGHT, weight: FILES_IN_FLIGHT },
      () => 1,
      async ({ name, a: inA, b: inB, isSame }) => {
        if (isSame && inA && inB) return await report.guard(inA.location, () => this.#compareProperties(a, inA, b, inB));
        if (inA !== undefined && inB !== undefined) output.row({ path: name, difference: "content" }, differ(inA, inB));
        else if (inB === undefined) output.row({ path: name, difference: "only-a" }, `only in ${this.first}: ${oneLine(name)}`);
        else output.row({ path: name, difference: "only-b" }, `only in ${this.second}: ${oneLine(name)}`);
        found += 1;
        if (found % 100 === 0) await output.drained();
      },
    );
    this.#sayLacks(output);
    report.finish();
    return found === 0 ? Exit.DONE : Exit.VIOLATION;
  }

  async #compareProperties(a: TreeSide, inA: TreeItem, b: TreeSide, inB: TreeItem): Promise<void> {
    const [ofA, ofB] = await Promise.all([a.properties?.(inA) ?? NO_PROPERTIES, b.properties?.(inB) ?? NO_PROPERTIES]);
    if (ofA === undefined || ofB === undefined) return;
    this.#lacks.a.compare(inB.location, ofB, ofA);
    this.#lacks.b.compare(inA.location, ofA, ofB);
  }

  #sayLacks(output: Output): void {
    for (const [side, { text, kinds }] of Object.entries(this.#lacks)) {
      if (text === "") continue;
      const message = `${oneLine(side === "a" ? this.first : this.second)} lacks ${text}`;
      if (output.options.json) output.warning(message, { side, lacks: kinds, message });
      else output.notice(message);
    }
  }
}

/** @throws QdfsError BAD_USAGE: both are local */
function locationsOf(first: string, second: string): readonly [Location | undefined, Location | undefined] {
  const [a, b] = [parseLocation(first), parseLocation(second)];
  if (a !== undefined || b !== undefined) return [a, b];
  const inCluster = (path: string) => (path.startsWith("/") || isExact(path) ? { cluster: undefined, path } : undefined);
  const locations = [inCluster(first), inCluster(second)] as const;
  if (locations.some((location) => location !== undefined)) return locations;
  throw new QdfsError("BAD_USAGE", "both places are local", { hint: `in the cluster, B is /${second}` });
}

async function opened(
  client: Client,
  output: Output,
  text: string,
  location: Location | undefined,
): Promise<ComparedFile | TreeSide> {
  if (location === undefined) return (await isLocalDirectory(text)) ? new LocalSide(text) : await localFile(text);
  try {
    const file = isMarker(location.path) ? undefined : await clusterFile(client, output, parseVersionedPath(location.path));
    return file ?? new ClusterSide(client, parseDirectoryPath(location.path));
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND" || !existsSync(text)) throw error;
    const hint = "if the local one is meant, write the other place as qdfs:/PATH";
    throw new QdfsError("NOT_FOUND", messageOf(error), { path: location.path, hint });
  }
}

async function localFile(location: string): Promise<ComparedFile> {
  return await withLocalFile(location, async ({ sizeBytes }) => ({
    path: location,
    location,
    sizeBytes,
    properties: NO_PROPERTIES,
    checksum: () => withLocalFile(location, (_, content) => checksumOfContent(content)),
    read: () => withLocalFile(location, (_, again) => readWholeContent(again)),
  }));
}

/** Looks up a file in the cluster. Returns undefined if the path is a directory. */
async function clusterFile(client: Client, output: Output, file: TypedFile): Promise<ComparedFile | undefined> {
  const get = async ({ path, version }: TypedFile) => await client.get(path, { version });
  try {
    const found = file.version === 0 ? await get(file) : await onVersion(client, output, file, get);
    const { path, version, body } = await followLinks(found, (target) =>
      onVersion(client, output, { path: target, version: 0 }, get),
    );
    refuseCustomerKey(path, version);
    const { sizeBytes, version: number } = version;
    const checksum = async () =>
      version.checksum || (await checksumOfContent((await client.get(path, { version: number })).passingBody));
    return { path, location: `${path}@${number}`, sizeBytes, properties: version, checksum, read: () => readWholeContent(body) };
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND" || file.version !== 0 || !(await isDirectory(client, file.path))) throw error;
    return undefined;
  }
}

function differ(a: Pick<ComparedFile, "location" | "sizeBytes">, b: Pick<ComparedFile, "location" | "sizeBytes">): string {
  return `${oneLine(a.location)} (${formatSize(a.sizeBytes)}) and ${oneLine(b.location)} (${formatSize(b.sizeBytes)}) differ`;
}

/** The differing lines, as `diff -u` shows them. Undefined: the files are not both text, or too large or too different. */
async function linesOf(a: ComparedFile, b: ComparedFile): Promise<string | undefined> {
  if (Math.max(a.sizeBytes, b.sizeBytes) > TEXT_BYTES_MAX) return undefined;
  const [textA, textB] = await Promise.all([a, b].map(async (file) => textOf(await file.read())));
  if (textA === undefined || textB === undefined) return undefined;
  const patch = Bun.diff.createPatch(textA, textB, {
    oldFileName: oneLine(a.location),
    newFileName: oneLine(b.location),
    context: 3,
    maxEditLength: DIFFERENT_LINES_MAX,
  });
  return patch?.replace(/\n$/, "");
}

function textOf(bytes: Uint8Array): string | undefined {
  if (bytes.includes(0)) return undefined;
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}
