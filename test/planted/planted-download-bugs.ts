/** Mistakes in downloads from the page cache. The simulator has none, so unit tests find them. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const CACHED_DOWNLOADS = "test/client/cached-downloads.test.ts";

export const DOWNLOAD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/adapters/same-machine/zero-copy-pipes.ts", "test/adapters/same-machine/zero-copy-pipes.test.ts", [
    ["zero-copy pages are not verified (I10)", "cached.isIntact(new", "Boolean(new"],
    ["zero copy waits for the disk", ".includes(0)", ".includes(2)"],
    ["a file is mapped while it can be truncated", "fcntl(file, F_SETLEASE, F_RDLCK) === 0", "F_SETLEASE > F_RDLCK"],
    ["the pipes of a damaged chunk stay open", "if (!isIntact) piped.release();", ""],
    ["the number of pipes is unlimited", "> this.#pipesMax", "> 2 * this.#pipesMax"],
    ["the number of open files is unlimited", "> FILES_MAX", "> 2 * FILES_MAX"],
    ["a writer waits for a download's lease", "fcntl(file, F_SETLEASE, F_UNLCK)", "fcntl(file, F_SETLEASE, F_RDLCK)"],
    ["each gateway may take all pipes", "PIPES_MAX / gatewayCount", "PIPES_MAX"],
    ["the bytes before a range can be evicted during its verification", "around.fill(file, fileStart, from) && ", ""],
    ["the bytes behind a range can be evicted during its verification", " && around.fill(file, to, fileStart + mappedBytes)", ""],
  ]),
  ...disabledGuards("src/adapters/same-machine/zero-copy-send.ts", "test/adapters/same-machine/zero-copy-send.test.ts", [
    ["zero-copy bytes overtake those that the runtime has collected", "FLUSHING_BYTES = 32 * KIB", "FLUSHING_BYTES = KIB"],
    ["zero-copy bytes bypass TLS", ' || Reflect.get(socket, "encrypted")', ""],
    ["any number of stalled readers may hold pages", " && !this.#hasRoom()", " && false"],
    ["zero-copy bytes in a socket are not counted", "return queue.queuedBytes > 0 &&", "return false &&"],
    ["a response is completed although its file was truncated", "this.#check(0);", ""],
    ["files are checked before their bytes have left", 'limitSocketBuffer(socket, "unsent", 1);', ""],
    ["a slow reader keeps its slot for copied bytes", "slot.endByte ??=", "slot.endByte ="],
    ["a socket is closed with zero-copy bytes in it", "pauseMs = 1; this.#holdsPages(socket);", "pauseMs = 1; false;"],
  ]),
  ...disabledGuards("src/adapters/same-machine/zero-copy-pipes.ts", "test/adapters/same-machine/zero-copy-send.test.ts", [
    ["a deletion hides that a file was overwritten", " || now.mtimeMs !== then.mtimeMs", ""],
    ["a deletion ends a download", "now.nlink >= then.nlink && ", ""],
  ]),
  ...disabledGuards("src/client/chunks/download-window.ts", CACHED_DOWNLOADS, [
    ["a slow reader keeps its pipes", "after(SLOW_READER_MS, () => this.#copyPages())", "after(SLOW_READER_MS, () => {})"],
    ["a reader that leaves keeps its pipes", "      pages.release();\n", ""],
    [
      "a reclaimed download forgets what it has sent from pipes",
      "reclaim(): void {\n    this.#copyPages();",
      "reclaim(): void {",
    ],
  ]),
  ...disabledGuards("src/client/chunks/download.ts", CACHED_DOWNLOADS, [
    ["bytes that are copied from the page cache are not verified (I10)", "isRead && cached.isIntact(bytes)", "isRead"],
  ]),
];
