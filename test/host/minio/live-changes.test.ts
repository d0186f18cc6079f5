/** The survey and the verification beside a MinIO that changes its objects. */
import { expect, test } from "bun:test";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { openDrives } from "../../../src/host/minio/drives.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { surveyMetadata, verifyContent } from "../../../src/host/minio/survey.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { DriveSetWriter } from "./drive-set.ts";
import { MinioWriter, uuid } from "./writer.ts";

const newDir = temporaryDirs();
const body = Buffer.alloc(200_000, "large");
const PART = `${uuid(1_000)}/part.1`;

/** `onWait` is MinIO's next step, which it takes while qdfs waits. Waiting takes no time. */
function observe(roots: string[], onWait = () => {}) {
  const seen = { obstacles: [], changed: [] };
  const after = (_: number, resume: () => void) => {
    onWait();
    setImmediate(resume);
    return () => {};
  };
  const startedMs = Date.now();
  const parts = {
    root: roots[0],
    drives: openDrives(roots),
    inventory: join(newDir(), "inventory"),
    runtime: { ...realRuntime("quiet"), timers: { after }, clock: { wallMs: () => startedMs } },
    pace: new Pace(),
    progress: new MoveProgress(),
    onObstacle: ({ name }) => seen.obstacles.push(name),
    onChanged: (path: string) => seen.changed.push(path),
  };
  return { seen, parts };
}

test("objects that are replaced or deleted after the survey are not damaged, but a damaged one is", async () => {
  const minio = new MinioWriter(newDir());
  for (const key of ["damaged", "deleted", "replaced", "same"]) minio.object(`photos/${key}`, { body });
  const { seen, parts } = observe([minio.root]);
  const survey = await surveyMetadata(parts);
  rmSync(join(minio.root, "photos/deleted"), { recursive: true });
  minio.object("photos/replaced", { body: "new" });
  writeFileSync(join(minio.root, "photos/damaged", PART), "x", { flag: "r+" });
  await verifyContent(parts, survey);
  expect(seen).toEqual({ obstacles: ["photos/damaged"], changed: ["photos/deleted", "photos/replaced"] });
});

test("a move, for which MinIO must be stopped, still refuses an object that has changed", async () => {
  const minio = new MinioWriter(newDir());
  minio.object("photos/a", { body });
  const parts = { ...observe([minio.root]).parts, onChanged: undefined };
  const survey = await surveyMetadata(parts);
  minio.object("photos/a", { body: "new" });
  await expect(verifyContent(parts, survey)).rejects.toThrow("MinIO seems to be running");
});

test("an object whose content is deleted before its metadata is no obstacle", async () => {
  const minio = new MinioWriter(newDir());
  minio.object("photos/a", { body });
  rmSync(join(minio.root, "photos/a", uuid(1_000)), { recursive: true });
  const { seen, parts } = observe([minio.root], () => rmSync(join(minio.root, "photos/a"), { recursive: true }));
  expect([(await surveyMetadata(parts)).buckets[0].objects, seen.obstacles]).toEqual([0, []]);
});

test("a write that has reached half of the drives is counted when it is complete", async () => {
  const minio = new DriveSetWriter(newDir());
  minio.object("photos/a", { body: "old", atMs: 1_000 });
  await Bun.sleep(20); // The times of files advance in steps of up to 10 ms.
  minio.without([0, 1], () => minio.object("photos/a", { body: "newer" }));
  const { seen, parts } = observe(minio.roots, () => minio.object("photos/a", { body: "newer" }));
  expect([(await surveyMetadata(parts)).buckets[0].sizeBytes, seen.obstacles]).toEqual([5, []]);
});

test.if(process.platform === "linux")("a directory that vanishes is no obstacle, unlike one with an invalid name", async () => {
  const minio = new MinioWriter(newDir());
  for (const key of ["a", "b/c"]) minio.object(`photos/${key}`, { body: key });
  mkdirSync(Buffer.concat([Buffer.from(join(minio.root, "photos/z")), Buffer.of(0xff)]));
  const { seen, parts } = observe([minio.root]);
  await surveyMetadata({ ...parts, onVoted: () => rmSync(join(minio.root, "photos/b"), { recursive: true }) });
  expect(seen.obstacles).toEqual(["photos/z\ufffd"]);
});
