import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { asDirect, type FileAccess } from "../../../client/file-access.ts";
import { refuseIncomplete } from "../../../client/files/incomplete.ts";
import type { CopyState, NodeEntry } from "../../../client/files/node-copies.ts";
import { missingThen } from "../../../client/files/past.ts";
import type { ListOptions, WatchEvent } from "../../../client/types.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { parseDirectoryPath, parseName, ROOT } from "../../../core/base/path.ts";
import { markerOf, unmarked } from "../../../core/base/register-name.ts";
import { segmentsBelow } from "../../../core/base/relative-path.ts";
import { lineOf } from "../../../core/base/table.ts";
import { formatCount, formatDuration, formatFiles, parseCount } from "../../../core/base/units.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { isRelativeDisk, parseNodeSelector } from "../../../core/cluster/membership/node-names.ts";
import { ENTRY_COLUMNS, formatEntryPath } from "../../../core/views/files.ts";
import type { ListEntry } from "../../../core/wire/generated/messages.ts";
import { refuseMissing } from "../../../host/sync/existence.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { atFlag, checkMoment } from "../../flags/at-flag.ts";
import { compatibilityFlag, grpcFlag, parseConsistency, watchFlag } from "../../flags/options.ts";
import { parseLocally } from "../../flags/relative-disk.ts";
import { type Copies, copiesOn } from "../../locations/listed-copies.ts";
import type { Moment } from "../../locations/moment.ts";
import { openMoment } from "../../locations/open-moment.ts";
import { expandPatterns, typedItems } from "../../locations/patterns.ts";
import { BatchReport, forEachItem } from "../../output/batch-report.ts";
import { entryRow } from "../../output/file-rows.ts";
import { type Row, show } from "../../output/live.ts";
import type { Output } from "../../output/output.ts";
import { hasScreen } from "../../output/screen.ts";

/** The most entries to list for a full-screen view. No screen has more lines, so a large directory need not be listed fully. */
const SCREEN_MAX = 500;
/** After each listing, --watch pauses for this multiple of its duration, so a large directory cannot hog the SuperNode. */
const PAUSE_FACTOR = 9;
/** The beginning of `.` and `./docs`. */
const CURRENT_DIRECTORY = /^\.(?:\/|$)/;

const COPY_LABELS: Readonly<Record<CopyState, string>> = {
  current: "held",
  behind: "outdated",
  absent: "missing",
  unknown: "unconfirmed",
};

export class LsCommand extends ClientCommand {
  static override paths = [["ls"]];
  static override usage = Command.Usage({
    details: `
      Lists files and directories under each DIR (default: /), in byte order of their paths. The list contains every file whose
      upload finished before the listing began. If the SuperNode cannot guarantee that, the command lists what is known, says
      what may be missing, and exits with 5.

      Without -r, a pattern for several levels skips directories that exist only through their contents, unless it ends with /.

      On a terminal, -l marks symbolic links. Scripts can use the field \`type\` of --json, or \`qdfs find --type link\`.

      --node lists the files that a DataNode should hold, and asks that DataNode about each. If it lacks some, or does not answer,
      a warning says so, and on a terminal those files are marked. With --json, the field \`copy\` is current, behind, absent or
      unknown. The chunks of large files are spread over all DataNodes, and are not checked.

      --watch lists a directory again whenever something in it changes. With --json, it prints a line for each entry that is new
      or different. The line of a deleted entry has the field \`gone\`. \`qdfs watch\` shows every version, and can resume where
      it stopped.
    `,
    examples: [
      ["The root directory", "$0 ls"],
      ["Everything under a directory, with sizes", "$0 ls -lr /photos"],
      ["The newest files of a kind", "$0 ls -lt '/photos/*.jpg'"],
      ["The files that dn-2 should hold, and whether it does", "$0 ls -r --node dn-2"],
      ["As it was two hours ago", "$0 ls --at 2h /photos"],
      ["Watch files arrive", "$0 ls --watch /incoming"],
      ["The next page", "$0 ls -r /photos --limit 100 --after /photos/img-0099.jpg"],
    ],
  });

  readonly habitual = compatibilityFlag("-a,-h,--all,--human-readable");
  readonly long = Option.Boolean("-l,--long", false, { description: "also show size, version and modification time" });
  readonly recursive = Option.Boolean("-r,-R,--recursive", false, {
    description: "list subdirectories recursively",
  });
  readonly newestFirst = Option.Boolean("-t,--newest-first", false, { description: "sort by modification time" });
  readonly node = Option.String("--node", {
    description: "NODE list the files that this DataNode should hold, and check that it does",
  });
  readonly limit = Option.String("--limit", { description: "K list at most this many entries" });
  readonly after = Option.String("--after", { description: "PATH list only entries after this one" });
  readonly consistency = Option.String("--consistency", {
    description: "LEVEL strong (default) or eventual; eventual does not wait for the DataNodes' latest changes",
  });
  readonly at = atFlag("the directory");
  readonly watch = watchFlag();
  override readonly grpc = grpcFlag();
  readonly prefixes = Option.Rest({ name: "DIR" });

  override async run(output: Output): Promise<Exit> {
    const typed = this.prefixes.length === 0 ? ["/"] : this.prefixes.map((text) => text.replace(CURRENT_DIRECTORY, "/"));
    if (this.prefixes.some((text) => CURRENT_DIRECTORY.test(text)))
      output.notice(". stands for /, the top directory of the cluster");
    const wanted = typedItems(typed, (text) => ({ path: parseDirectoryPath(text) }), this.recursive ? "trees" : "entries");
    this.refuseWithGrpc({ "--at": this.at, "--watch": this.watch });
    checkMoment(this.at);
    const options = this.#listOptions();
    if (this.at !== undefined && this.node !== undefined)
      throw new QdfsError("BAD_USAGE", "--node shows what a DataNode holds now, so it cannot be combined with --at");
    if (this.watch && (this.at ?? this.node) !== undefined)
      throw new QdfsError("BAD_USAGE", "--watch shows files as they change, so it cannot be combined with --at or --node");
    return await this.withFiles(async (client) => {
      if (this.watch) {
        const [only, ...others] = await expandPatterns(client, output, wanted);
        if (only === undefined || others.length > 0) throw new QdfsError("BAD_USAGE", "--watch takes one directory");
        await this.#watch(asDirect(client), output, only.path, options);
        return Exit.DONE;
      }
      const moment = await openMoment(client, output, this.at);
      const found = await expandPatterns(client, output, wanted, moment && ((directory) => moment.names(directory)));
      return await forEachItem(output, found, async ({ path }) => {
        if (moment === undefined) await this.#list(client, output, path, options);
        else await moment.reading(path, () => this.#listPast(asDirect(client), output, path, moment, options));
      });
    });
  }

  #listOptions(): ListOptions {
    return {
      recursive: this.recursive,
      limit: this.limit === undefined ? undefined : parseCount(this.limit, "--limit", 1),
      after: this.after === undefined ? undefined : parseName(this.after),
      eventual: parseConsistency(this.consistency) === "eventual",
      allowIncomplete: true, // what is known is sorted and printed before the command fails
    };
  }

  async #list(client: FileAccess, output: Output, prefix: Path, options: ListOptions): Promise<void> {
    const node =
      this.node !== undefined && isRelativeDisk(this.node)
        ? nodeName((await parseLocally(this.node, parseNodeSelector))(asDirect(client).map))
        : this.node;
    const { listing, entries } = this.#listing(client, prefix, { ...options, node });
    const copies = node === undefined ? undefined : copiesOn(client, node, listing, entries);
    const listed = await this.#print(output, copies ?? entries);
    if (copies !== undefined) await this.#sayUnconfirmed(output, copies, listed);
    refuseIncomplete(prefix, listing);
    if (options.eventual)
      output.notice(`this listing may be ${listing.ageMs === undefined ? "outdated" : `${formatDuration(listing.ageMs)} old`}`);
    if (listed === 0 && options.after === undefined) await refuseMissing(client, prefix);
  }

  async #sayUnconfirmed(output: Output, { node, counts, cause }: Copies, listed: number): Promise<void> {
    const files = counts.current + counts.behind + counts.absent + counts.unknown;
    if (listed > files && !this.recursive && !output.options.json)
      output.notice(`${node} should hold files in these directories; add -r to check that it does`);
    if (counts.current === files) return;
    const states = (["current", "behind", "absent", "unknown"] as const).filter((state) => counts[state] > 0);
    const found = states.map((state) => `${formatCount(counts[state])} ${COPY_LABELS[state]}`).join(", ");
    await output.flush();
    output.warning(`${node} should hold ${formatFiles(files)} of this listing: ${found}${cause && ` (${cause})`}`, {
      node,
      copies: counts,
    });
  }

  #listing(client: FileAccess, prefix: Path, options: ListOptions) {
    if (!this.newestFirst) {
      const listing = client.list(prefix, options);
      return { listing, entries: listing };
    }
    const { limit, ...unlimited } = options;
    const listing = client.list(prefix, unlimited);
    return { listing, entries: newest(listing, limit) };
  }

  async #watch(client: Client, output: Output, prefix: Path, options: ListOptions): Promise<void> {
    const changes = new Changes(client, prefix);
    const limit = hasScreen(output) ? Math.min(options.limit ?? SCREEN_MAX, SCREEN_MAX) : options.limit;
    let isKnown = false;
    let tookMs = 0;
    const read = async () => {
      await changes.begin();
      const beganMs = performance.now();
      // Later listings can be eventual: an entry that is still missing will arrive as a change.
      const { entries } = this.#listing(client, prefix, { ...options, limit, eventual: isKnown || options.eventual });
      const rows: Row[] = [];
      for await (const entry of entries)
        rows.push({ key: formatEntryPath(entry), json: entryRow(entry), words: this.#formatEntry(entry) });
      if (rows.length === 0 && !isKnown) await refuseMissing(client, prefix);
      isKnown = true;
      tookMs = performance.now() - beganMs;
      return { rows };
    };
    const changed = async () => {
      await Bun.sleep(PAUSE_FACTOR * tookMs);
      await changes.next();
    };
    await show(output, { read, changed }, true);
  }

  #formatEntry(entry: NodeEntry): string {
    const line = this.long ? lineOf(entry, ENTRY_COLUMNS) : formatEntryPath(entry);
    // Scripts take the rest of the line for the path, so only a terminal gets the marks.
    if (!process.stdout.isTTY) return line;
    const { link, copy = "current" } = entry;
    const marks = [...(link && this.long ? ["symbolic link"] : []), ...(copy === "current" ? [] : [COPY_LABELS[copy]])];
    return marks.length === 0 ? line : `${line}  (${marks.join(", ")})`;
  }

  async #listPast(client: Client, output: Output, prefix: Path, moment: Moment, options: ListOptions): Promise<void> {
    const report = new BatchReport(output);
    let isEmpty = true;
    const listing = client.past(prefix, moment.atMs, { allowIncomplete: true });
    const then = async function* (): AsyncIterable<ListEntry> {
      for await (const { path, past, isDropped, isUncertain } of listing) {
        isEmpty &&= past === undefined;
        if (isDropped && (await moment.mayLackVersion(path))) report.fail(path, missingThen(path, true));
        if (isUncertain) await moment.sayUncertain(path);
        if (past !== undefined && path !== markerOf(prefix)) yield past;
      }
    };
    const { after = "", limit } = options;
    const entries = entriesAfter(after, this.recursive ? then() : direct(prefix, then()));
    await this.#print(output, this.newestFirst ? newest(entries, limit) : firstOf(entries, limit));
    refuseIncomplete(prefix, listing);
    report.finish();
    if (isEmpty && prefix !== ROOT) throw missingThen(prefix, false);
  }

  async #print(output: Output, entries: AsyncIterable<NodeEntry>): Promise<number> {
    let listed = 0;
    for await (const entry of entries) {
      output.row({ ...entryRow(entry), copy: entry.copy }, this.#formatEntry(entry));
      listed += 1;
      if (listed % 100 === 0) await output.drained();
    }
    return listed;
  }
}

async function* entriesAfter(after: Path, entries: AsyncIterable<ListEntry>): AsyncIterable<ListEntry> {
  for await (const entry of entries) if (compareUtf8(entry.path, after) > 0) yield entry;
}

/** A file and a directory of one name stay together, because `--after` skips both. */
async function* firstOf(entries: AsyncIterable<ListEntry>, limit = Number.POSITIVE_INFINITY): AsyncIterable<ListEntry> {
  let [left, last] = [limit, ""];
  for await (const entry of entries) {
    if (left <= 0 && entry.path !== last) return;
    yield entry;
    left -= 1;
    last = entry.path;
  }
}

async function* newest(entries: AsyncIterable<ListEntry>, limit?: number): AsyncIterable<ListEntry> {
  const all = await Array.fromAsync(entries);
  yield* all.sort((a, b) => b.modifiedAtMs - a.modifiedAtMs).slice(0, limit);
}

/** The direct children of the directory: deeper entries are collapsed into one entry per subdirectory. */
async function* direct(prefix: Path, entries: AsyncIterable<ListEntry>): AsyncIterable<ListEntry> {
  const children: ListEntry[] = [];
  let last = "";
  for await (const entry of entries) {
    const [first = "", ...below] = segmentsBelow(prefix, entry.path);
    const path = unmarked(`${markerOf(prefix)}${first}/`);
    if (below.length === 0 && !entry.directory) children.push(entry);
    else if (path !== last) children.push({ ...DIRECTORY, path });
    if (below.length > 0 || entry.directory) last = path;
  }
  // `d/x` comes after `d.txt`, but `d` must come before it, or `--after` would skip it.
  yield* children.sort((a, b) => compareUtf8(a.path, b.path));
}

const DIRECTORY = {
  directory: true,
  link: false,
  sizeBytes: 0,
  version: 0,
  modifiedAtMs: 0,
  writtenAtMs: 0,
  by: "",
  checksum: "",
};

/** Reports when something below a directory has changed. Until then, nobody has to list it again. */
class Changes {
  readonly #client: Client;
  readonly #directory: Path;
  #events: AsyncIterator<WatchEvent> | undefined;

  constructor(client: Client, directory: Path) {
    this.#client = client;
    this.#directory = directory;
  }

  /** Starts to watch for changes. @throws QdfsError ACCESS_DENIED */
  async begin(): Promise<void> {
    const over = new AbortController();
    const watching = this.#client.watch(this.#directory, { signal: over.signal, onTrouble: () => over.abort() });
    this.#events = watching[Symbol.asyncIterator]();
    await this.#events.next(); // the first event is only a position; none comes if no server can tell
  }

  /** Resolves when something has changed, or when the watch fails. In that case the next listing reports the error. */
  async next(): Promise<void> {
    for (;;) {
      const next = await this.#events?.next();
      if (next?.value?.kind !== "position") return;
    }
  }
}
