/** What the JavaScript programs share. ../client.ts describes the steps. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { inspect, isDeepStrictEqual } from "node:util";

export const { S3_ENDPOINT: ENDPOINT, S3_BUCKET: BUCKET, S3_LARGE_FILE: LARGE_FILE } = process.env;
export const KEY = "small/a b+ü.txt";
export const SMALL = Buffer.from("0123456789");
export const LARGE = readFileSync(LARGE_FILE);
export const STREAMED = LARGE.subarray(0, 300_000);
export const PAGED = [0, 1, 2, 3, 4].map((index) => `pages/${index} +ü`);

/** Loads a package that the matrix has installed, rather than the project's own version of it. */
export const load = createRequire(`${process.env.INSTALLED_IN}/package.json`);

export async function step(name, run) {
  try {
    await run();
    console.log(`ok ${name}`);
  } catch (error) {
    console.log(`fail ${name}: ${error}`);
  }
}

export function same(found, expected) {
  if (!isDeepStrictEqual(found, expected))
    throw new Error(inspect({ found, expected }, { breakLength: Infinity, compact: true }));
}

/** Checks a URL of the small object that overrides its content type with text/x-other. */
export async function download(url) {
  const answer = await fetch(url);
  same([await answer.text(), answer.headers.get("content-type")], [String(SMALL), "text/x-other"]);
}

export async function upload(url) {
  const answer = await fetch(url, { method: "PUT", body: SMALL, headers: { "content-type": "text/csv" } });
  same([answer.status, await answer.text()], [200, ""]);
}

/** Checks the listing of `PAGED`. `next` takes a continuation token, and returns a page's keys and the next token. */
export async function checkPages(next) {
  const [first, firstToken] = await next();
  const [second, secondToken] = await next(firstToken);
  const [third, lastToken] = await next(secondToken);
  same([first, second, third, Boolean(lastToken)], [PAGED.slice(0, 2), PAGED.slice(2, 4), PAGED.slice(4), false]);
}
