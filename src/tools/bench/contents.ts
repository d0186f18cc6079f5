/** Generates the kinds of content that the benchmark of compression stores. */
import { randomBytes, randomInt } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../repository.ts";

export interface ContentKind {
  readonly name: string;
  /** MinIO decides by the extension whether it compresses. */
  readonly extension: string;
  generate(sizeBytes: number): Buffer;
}

const pick = (words: readonly (string | number)[]): string => String(words[randomInt(words.length)]);
const timeOf = (line: number): string => new Date(Date.UTC(2026, 10, 3) + 50 * line + randomInt(50)).toISOString();
const HOSTS = Array.from({ length: 400 }, () => [10, ...randomBytes(3)].join("."));
const AGENTS = ["Mozilla/5.0 (X11; Linux x86_64; rv:131.0) Gecko/20100101 Firefox/131.0", "curl/8.9.1", "okhttp/4.12.0"];
const TABLES = ["orders", "users", "items", "invoices"];
const STATES = ["open", "paid", "shipped", "returned"];

function linesOf(lineAt: (line: number) => string): ContentKind["generate"] {
  return (sizeBytes) => {
    const bytes = Buffer.alloc(sizeBytes);
    for (let [at, line] = [0, 0]; at < sizeBytes; line++) at += bytes.write(`${lineAt(line)}\n`, at);
    return bytes;
  };
}

/** Random bytes stand for photos, which are compressed already. */
export const PHOTOS: ContentKind = { name: "photos", extension: "jpg", generate: randomBytes };

export const CONTENT_KINDS: readonly ContentKind[] = [
  {
    name: "logs",
    extension: "log",
    generate: linesOf((line) => {
      const request = `"GET /api/v1/${pick(TABLES)}/${randomInt(100_000)} HTTP/1.1" ${pick([200, 200, 200, 304, 404])}`;
      return `${pick(HOSTS)} - - [${timeOf(line)}] ${request} ${randomInt(20_000)} "${pick(AGENTS)}"`;
    }),
  },
  {
    name: "JSON",
    extension: "json",
    generate: linesOf((line) => {
      const client = { id: randomInt(10_000), address: pick(HOSTS), agent: pick(AGENTS) };
      return JSON.stringify({ id: line, time: timeOf(line), table: pick(TABLES), state: pick(STATES), client });
    }),
  },
  {
    name: "CSV",
    extension: "csv",
    generate: linesOf((line) => [line, timeOf(line), pick(TABLES), pick(STATES), randomInt(10_000) / 100, pick(HOSTS)].join()),
  },
  {
    name: "source code",
    extension: "txt",
    // The source of qdfs repeats, but at a greater distance than either store looks back.
    generate: (sizeBytes) =>
      Buffer.alloc(
        sizeBytes,
        Buffer.concat(globSync("src/**/*.ts", { cwd: ROOT }).map((file) => readFileSync(join(ROOT, file)))),
      ),
  },
  PHOTOS,
];
