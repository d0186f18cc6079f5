/** The commands that warn about access, on a bucket with a public folder and a folder that anybody can write. */
import { expect, test } from "bun:test";
import { Exit } from "../../../src/core/base/errors.ts";
import { allow, ROOT_KEY, SharedConsole } from "../../frontends/console/shared-console.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG)("mv, bucket set and doctor warn of what needs no key", async () => {
  const binary = builtBinary();
  await using served = await SharedConsole.start("open");
  const run = async (...words: string[]) => {
    const child = Bun.spawn([binary, ...words, "--supernode", served.address], {
      env: { HOME: served.s3.root },
      stderr: "pipe",
    });
    const [stdout, stderr, exit] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
    return { stdout, stderr, exit };
  };
  await served.buckets.create("team", "test");
  await served.s3.client.put("/team/press/a", Buffer.from("a"));
  const Statement = [allow(["GetObject"], ["team/press/*"]), allow(["PutObject"], ["team/inbox/*"])].map((one) => ({
    ...one,
    Principal: "*",
  }));
  await (await served.signIn(ROOT_KEY.accessKey)).call(
    "POST bucket-policy",
    { name: "team" },
    { text: JSON.stringify({ Statement }) },
  );
  const warns = (text: string) => ({ exit: Exit.DONE, stderr: expect.stringContaining(text) });

  expect(await run("mv", "/team/press", "/team/media")).toMatchObject(warns("without a key will lose the right to read"));
  expect(await run("mv", "/team/media/a", "/team/media/b")).toMatchObject({ exit: Exit.DONE, stderr: "" });
  const { warning } = JSON.parse((await run("mv", "--json", "/team/media/b", "/team/press/")).stderr);
  expect(warning).toMatchObject({ to: "/team/press/b", access: ["Anybody without a key will be able to read what is moved."] });
  expect(await run("bucket", "set", "team", "--public", "read")).toMatchObject(warns("anybody can still write"));
  expect(await run("doctor")).toMatchObject({
    exit: Exit.VIOLATION,
    stdout: expect.stringContaining("team is publicly writable"),
  });
});
