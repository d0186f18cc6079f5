/** Contradictions between MinIO's drives that no vote can settle. drives.test.ts covers the vote. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { openDrives } from "../../../src/host/minio/drives.ts";
import { readVoted } from "../../../src/host/minio/vote.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { DriveSetWriter } from "./drive-set.ts";
import { TIME_MS, uuid } from "./writer.ts";

const newDir = temporaryDirs();
const newSet = () => new DriveSetWriter(newDir(), 1, 1);
const VERSION = { id: uuid(1), body: "content", atMs: TIME_MS };

test("a version in two pools is undecided only if its locks differ", () => {
  const [first, second] = [newSet(), newSet()];
  const read = () => readVoted(openDrives([...first.roots, ...second.roots]), "docs/a");
  for (const pool of [first, second]) pool.object("docs/a", VERSION);
  expect(read().versions).toHaveLength(1);
  second.object("docs/a", { ...VERSION, headers: { "x-amz-object-lock-legal-hold": "ON" } });
  expect(read).toThrow("which tags and lock");
});

test("drives that disagree about their order are refused", () => {
  const { root, roots } = newSet();
  const format = { format: "xl", id: "deployment", xl: { this: root, sets: [roots.toReversed()] } };
  writeFileSync(join(root, ".minio.sys/format.json"), JSON.stringify(format));
  expect(() => openDrives(roots)).toThrow("disagree about their sets");
});
