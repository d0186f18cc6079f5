/** Local files of lines. They are written and read in large pieces, because a system call per line would be slow. */

import { closeSync, createReadStream, openSync, writeSync } from "node:fs";
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { systemCode } from "../../core/base/errors.ts";
import { formatCount } from "../../core/base/units.ts";
import { asLocalFailure, localFailure } from "./local-failure.ts";

const BUFFER_CHARACTERS = 256 * 1024;
/** The maximum line length: enough for a listing of a million files in a history. */
const LINE_CHARACTERS_MAX = 64_000_000;

export class LineFile {
  readonly #path: string;
  readonly #descriptor: number;
  #buffer = "";

  /** Creates or empties the file; or uses `descriptor`, which is open already. @throws QdfsError LOCAL_FILE */
  constructor(path: string, descriptor?: number) {
    this.#path = path;
    this.#descriptor = descriptor ?? this.#attempt(() => openSync(path, "w"));
  }

  /** @throws QdfsError LOCAL_FILE (disk full, …), for this line or an earlier one */
  write(line: string): void {
    this.#buffer += `${line}\n`;
    if (this.#buffer.length >= BUFFER_CHARACTERS) this.flush();
  }

  /** @throws QdfsError LOCAL_FILE */
  close(): void {
    try {
      this.flush();
    } finally {
      closeSync(this.#descriptor);
    }
  }

  /** @throws QdfsError LOCAL_FILE */
  flush(): void {
    const bytes = Buffer.from(this.#buffer);
    this.#buffer = "";
    this.#attempt(() => {
      for (let at = 0; at < bytes.byteLength;) at += writeSync(this.#descriptor, bytes, at);
    });
  }

  #attempt<Result>(work: () => Result): Result {
    try {
      return work();
    } catch (error) {
      throw asLocalFailure(error, this.#path);
    }
  }
}

/** Creates the file if it does not exist; an existing one is not changed. @throws QdfsError LOCAL_FILE: it cannot be written */
export function checkWritable(path: string): void {
  try {
    closeSync(openSync(path, "a"));
  } catch (error) {
    throw asLocalFailure(error, path);
  }
}

/**
 * Yields the lines without their line ends, be it `\n`, `\r\n` or `\r`. The last line need not have one. With a descriptor, it
 * reads that open file from the beginning, and leaves it open.
 * @throws QdfsError LOCAL_FILE, also for a line that is too long
 */
export async function* readLines(path: string, descriptor?: number): AsyncGenerator<string> {
  let decoder: TextDecoder | undefined;
  let rest = "";
  let number = 1;
  let isAfterReturn = false;
  const which = descriptor === undefined ? {} : { fd: descriptor, start: 0, autoClose: false };
  try {
    for await (const piece of createReadStream(path, { highWaterMark: BUFFER_CHARACTERS, ...which })) {
      decoder ??= new TextDecoder(getBOMEncoding(piece) ?? "utf-8");
      const text = decoder.decode(piece, { stream: true });
      const lines = (isAfterReturn ? text.replace(/^\n/, "") : text).split(text.includes("\r") ? /\r\n?|\n/ : "\n");
      isAfterReturn = text.endsWith("\r");
      lines[0] = rest + lines[0];
      if (lines[0].length > LINE_CHARACTERS_MAX)
        throw localFailure(path, `line ${number} has more than ${formatCount(LINE_CHARACTERS_MAX)} characters`);
      rest = lines.pop() ?? "";
      number += lines.length;
      yield* lines;
    }
  } catch (error) {
    throw systemCode(error) === "" ? error : asLocalFailure(error, path);
  }
  if (rest !== "") yield rest;
}
