import { expect, test } from "bun:test";
import { likelyMistake, typedFolder, typedPath } from "../../../src/core/base/typed-path.ts";

test.each(["", "/", "s3://", "S3://", "s3a://", "qdfs:/", "arn:aws:s3:::", " /"])("a path may begin with %j", (start) => {
  expect(typedPath(`${start}team//a b* `)).toBe("/team//a b* ");
  for (const end of ["", "/", "/*", "/ "]) expect(typedFolder(`${start}team/hr${end}`)).toBe("/team/hr/");
  expect(typedFolder(start)).toBe("/");
});

test("patterns, addresses and stray characters count as mistakes, and ordinary names do not", () => {
  for (const text of ["hr/*.txt", "team//hr", "team\\hr", "team/../hr", "team/ hr", "https://nas/team"])
    expect([text, likelyMistake(typedFolder(text))]).toEqual([text, expect.any(String)]);
  for (const text of ["team/press kit", "team/.git/a..b", "team/é $1 #2"])
    expect(likelyMistake(typedFolder(text))).toBeUndefined();
});
