/** `qdfs bench --s3` as people use it, against two gateways in this process. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import type { S3Server } from "../../../src/frontends/s3/serve.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { type BenchResult, errorsOf } from "../../../src/verify/bench/result.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

describe.if(LONG)("qdfs bench --s3", () => {
  let s3: ServedS3;
  let second: S3Server;
  let env: Record<string, string>;

  beforeAll(async () => {
    s3 = await ServedS3.start();
    second = await s3.serve();
    env = { HOME: s3.root, AWS_ACCESS_KEY_ID: s3.gateway.accessKey, AWS_SECRET_ACCESS_KEY: s3.gateway.secretKey };
    await s3.send("PUT", "/plain");
  });

  afterAll(async () => {
    await second.drain();
    await s3[Symbol.asyncDispose]();
  });

  const argsOf = (place: string, flags: string) => [
    ...["bench", "--s3", `s3://${place}`, "--endpoint-url", `${s3.gateway.endpoint},${second.endpoint}`],
    ...flags.split(" "),
  ];
  const bench = (place: string, flags: string) => runCommand(builtBinary(), argsOf(place, flags), { env, timeoutMs: 300_000 });

  async function createBucket(name: string, status: string): Promise<void> {
    await s3.send("PUT", `/${name}`);
    const setting = `<VersioningConfiguration><Status>${status}</Status></VersioningConfiguration>`;
    expect((await s3.send("PUT", `/${name}?versioning`, setting)).status).toBe(200);
  }

  /** The key of each version, delete marker and unfinished upload. */
  async function keysIn(bucket: string): Promise<string[]> {
    const pages = await Promise.all(["versions", "uploads"].map((query) => s3.send("GET", `/${bucket}?${query}`)));
    expect(pages.map(({ status }) => status)).toEqual([200, 200]);
    return pages.flatMap(({ xml }) => xml?.children.flatMap((node) => node.textOf("Key") ?? []) ?? []);
  }

  test.each(["Enabled", "Suspended"])(
    "runs every operation from two processes, and cleans up with versioning %s",
    async (status) => {
      const bucket = status.toLowerCase();
      await createBucket(bucket, status);
      await s3.send("PUT", `/${bucket}/other`, "stays");
      const flags =
        "--operations get,put,rm,create,replace,ls --files 10 --procs 2 --rate 200 --in-flight 1 --duration 2s --json";
      const { exit, stdout, stderr } = await bench(`${bucket}/a b+ü%`, flags);
      expect(exit, stderr).toBe(Exit.DONE);
      const result: BenchResult = JSON.parse(String(stdout));
      expect(errorsOf(result)).toBe(0);
      for (const kind of ["get", "put", "rm", "create", "replace", "ls"] as const)
        expect(result.operations[kind].count).toBeGreaterThan(0);
      for (const kind of ["create", "replace"] as const) expect(result.operations[kind].refused).toBeGreaterThan(0);
      for (const { endpoint } of [s3.gateway, second]) expect(result.perNode[endpoint]?.puts).toBeGreaterThan(0);
      expect(result.directory).toStartWith("a b+ü%/qdfs-bench-");
      expect(await keysIn(bucket)).toEqual(["other"]);
    },
  );

  test.each([
    ["SIGINT", "--files 100000"],
    ["SIGTERM", "--only put"],
    ["SIGINT", "--check"],
  ] as const)("after %s, a run with %s removes its own objects, but no other one in its prefix", async (signal, flags) => {
    const bucket = flags.replace(/\W/g, "");
    await createBucket(bucket, "Enabled");
    const child = Bun.spawn([builtBinary(), ...argsOf(bucket, `${flags} --duration 5m`)], {
      env,
      stdout: "ignore",
      stderr: "pipe",
    });
    const written = await until(async () => (await keysIn(bucket))[0], "the run writes");
    const foreign = `${written.split("/")[0]}/foreign1`;
    await s3.send("PUT", `/${bucket}/${foreign}`, "stays");
    child.kill(signal);
    expect(await child.exited, await child.stderr.text()).toBe(Exit.INTERRUPTED);
    expect(await keysIn(bucket)).toEqual([foreign]);
  });

  test("lists only its prefix, claims no quorum in its reports, and can be compared", async () => {
    const [a, b, page] = [join(s3.root, "a.json"), join(s3.root, "b.json"), join(s3.root, "run.html")];
    await s3.send("PUT", "/plain/other", "stays");
    const { stdout } = await bench("plain", `--mix state-query --files 7 --duration 1s --json --html ${page}`);
    const result: BenchResult = JSON.parse(String(stdout));
    expect(result.found?.files).toBe(7);
    expect(readFileSync(page, "utf8")).toContain("2 S3 endpoints");
    expect(readFileSync(page, "utf8") + stdout).not.toMatch(/fsync|quorum|undefined/);
    writeFileSync(a, stdout);
    writeFileSync(b, JSON.stringify({ ...result, s3: { ...result.s3, bucket: "another" } }));
    const compared = await runCommand(builtBinary(), ["bench", "--compare", a, b], { env });
    expect(String(compared.stdout)).toMatch(/s3: A .*bucket=plain; B .*bucket=another.*ls ops\/s/s);
    expect(await keysIn("plain")).toEqual(["other"]);
  });

  test("writes nothing to a bucket that would lock its objects", async () => {
    await s3.send("PUT", "/locked", "", { "x-amz-bucket-object-lock-enabled": "true" });
    const rule = "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>";
    const setting = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${rule}</ObjectLockConfiguration>`;
    await s3.send("PUT", "/locked?object-lock", setting);
    expect((await bench("locked", "--files 1")).stderr).toContain("has a default retention");
    expect(await keysIn("locked")).toEqual([]);
  });

  test.each([
    ["missing", "--files 1", "NOT_FOUND"],
    ["plain/../up", "--files 1", "must not have an empty part"],
    ["plain", "--operations restore", "S3 has no restore"],
    ["plain", "--check --procs 2", "--procs cannot be combined"],
    ["plain", "--cluster other", "--cluster cannot be combined"],
  ])("refuses %s with %s", async (place, flags, message) => {
    const { exit, stderr } = await bench(place, flags);
    expect(stderr).toContain(message);
    expect(exit).not.toBe(Exit.DONE);
  });
});
