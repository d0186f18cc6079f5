import { expect, test } from "bun:test";
import { findVerb } from "../../src/cli/entry/verbs.ts";
import { withoutClusters } from "../../src/cli/locations/named-paths.ts";
import { runnablesOf } from "../../src/cli/parsing/subcommands.ts";

async function parse(command, line) {
  const verb = findVerb(command.split(" ")[0]);
  const runnable = (await runnablesOf(verb)).find(({ name }) => name === command);
  return withoutClusters({ ...verb, ...runnable }, line.split(" "));
}

test.each([
  ["put", "-- office:/a /b", "not a local path"],
  ["put", "-- qdfs:/a", "not a local path"],
  ["get", "-- /a office:/b", "not a local path"],
  ["backup", "-- office:/b", "not a local path"],
  ["user export", "-- office:/b", "not a local path"],
  ["mount", "-- / office:/mnt", "not a local path"],
  ["import", "-- s3://b office:/b", "write /b -c office"],
  ["token create", "--prefix=office:/b", "write /b -c office"],
  ["cp", "-- a.txt office:/a office:/b", "looks like a local path"],
  ["cp", "-- qdfs:/a ofice:b", "write ./ofice:b"],
  ["sync", "-- qdfs:/a nas2:", "write ./nas2:"],
  ["get", "-- /a ann@host:/dir", "no cluster called ann@host"],
  ["put", "-- a typo:2026", "write /typo:2026"],
  ["provision", "-- office:/store.toml", "not a local path"],
  ["mv", "-- a.txt office:/b", "looks like a local path"],
  ["mv", "-- qdfs:/a /usr/new", "looks like a local path"],
  ["rm", "-- home:/a office:/b", "one cluster"],
])("%s %s is refused", async (command, line, text) => {
  const error = await parse(command, line).catch((failure) => failure);
  expect(`${error.message} ${error.details?.hint}`).toContain(text);
});

test.each([
  ["put", "-- a /usr/b office:/c/", "--cluster=office -- a /usr/b /c/", undefined],
  ["get", "-- office:/a", "--cluster=office -- /a", undefined],
  ["get", "-- office:/a ./office:/a", "--cluster=office -- /a ./office:/a", undefined],
  ["cp", "-- a /usr/b", "-- a /usr/b", undefined],
  ["cp", "-- qdfs:/a office:/b", "--cluster=office -- /a /b", "qdfs:/a"],
  ["cp", "-c=office -- office:/a/b qdfs:/", "--cluster=office -c=office -- /a/b /", undefined],
  ["user can", "-- ann s3:GetObject office:/b/k", "--cluster=office -- ann s3:GetObject /b/k", undefined],
])("%s %s becomes %s", async (command, line, expected, inDefault) => {
  const { words, named } = await parse(command, line);
  expect([words.join(" "), named?.inDefault]).toEqual([expected, inDefault]);
});

test.each(["./typo:dir", "/typo:dir", "backup-12:30", "qdfs:dir", "office:/dir", "exact:/a"])(
  "%s can be a target",
  async (target) => {
    expect((await parse("sync", `-- a ${target}`)).words).toEqual(["--", "a", target]);
  },
);
