/** Runs MinIO's own clients against the admin API, and compares the answers to mc with those of MinIO. */
import { describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { endWithThisProcess } from "../../../../src/tools/children.ts";
import { LONG } from "../../../support/long.ts";
import { installClients } from "../clients/install.ts";
import { startMinio } from "../minio/server.ts";
import { DIFFERENCES } from "./differences.ts";
import { startS3 } from "./fixtures.ts";

const COMMANDS = readFileSync(join(import.meta.dir, "mc-commands.txt"), "utf8")
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"));

const POLICIES = {
  photos: { Effect: "Allow", Action: ["s3:*"], Resource: ["arn:aws:s3:::photos/*"] },
  narrow: { Effect: "Allow", Action: ["s3:GetObject"], Resource: ["arn:aws:s3:::photos/a/*"] },
  broken: { Effect: "Maybe", Action: ["s3:*"], Resource: ["arn:aws:s3:::photos/*"] },
};

async function workplace() {
  await installClients();
  // The harness builds the executable when it is imported.
  const directory = (await import("../../../support/harness.ts")).scratch();
  for (const [name, statement] of Object.entries(POLICIES))
    writeFileSync(join(directory.path, `${name}.json`), JSON.stringify({ Version: "2012-10-17", Statement: [statement] }));
  return directory;
}

async function run(command, cwd, { endpoint, accessKey, secretKey }) {
  const alias = (key, secret) => endpoint.replace("//", `//${key}:${secret}@`);
  const others = ["anna", "boris", "chief", "backup"].map((name) => [`MC_HOST_${name}`, alias(name, `${name}-secret`)]);
  const env = {
    ...process.env,
    ...Object.fromEntries(others),
    MC_HOST_root: alias(accessKey, secretKey),
    MC_CONFIG_DIR: join(cwd, `mc-${new URL(endpoint).port}`),
    ENDPOINT: endpoint,
    ROOT_KEY: accessKey,
    ROOT_SECRET: secretKey,
  };
  const child = Bun.spawn(command, { cwd, env, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
  endWithThisProcess(child);
  const [stdout, stderr, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
  return { stdout, stderr, code };
}

/** MinIO's lists are in random order, so they are sorted. Times are reduced to whether they are set. */
function normalized(value) {
  if (typeof value === "string") return value.replace(/^2\d{3}-\d\d-\d\dT.*/, "a time");
  if (value === null || typeof value !== "object") return value;
  if (!Array.isArray(value)) return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, normalized(each)]));
  const keyOf = (each) => each.accessKey ?? each.user ?? JSON.stringify(each);
  return value.map(normalized).sort((a, b) => keyOf(a).localeCompare(keyOf(b)));
}

function flattened(value, path = "") {
  if (value === null || typeof value !== "object" || typeof value[0] === "string") return [[path, JSON.stringify(value)]];
  return Object.entries(value).flatMap(([name, each]) => flattened(each, `${path}.${name}`));
}

/** The exit code with the error code, and every value of the output. The wording of errors is not compared. */
async function factsOf(command, cwd, server) {
  const { stdout, stderr, code } = await run(
    ["mc", "--json", ...command.replace("ROOT_KEY", server.accessKey).split(" ")],
    cwd,
    server,
  );
  const lines = (stdout + stderr).replaceAll(server.accessKey, "ROOT_KEY").split("\n");
  const output = lines.filter((line) => line !== "").map((line) => JSON.parse(line));
  if (code !== 0) return new Map([["outcome", `${code} ${output[0].error.cause.error.Code}`]]);
  return new Map([["outcome", "0"], ...flattened(normalized(output))]);
}

function differencesOf(ours, theirs) {
  const names = ours.get("outcome") === theirs.get("outcome") ? new Set([...ours.keys(), ...theirs.keys()]) : ["outcome"];
  return [...names]
    .filter((name) => ours.get(name) !== theirs.get(name))
    .map(
      (name) => `${name.replace(/\.\d+/g, "").replace(/^\./, "")}: ${ours.get(name) ?? "none"} | ${theirs.get(name) ?? "none"}`,
    );
}

test.if(LONG)("mc gets the same exit codes and JSON from MinIO and from qdfs, except for the listed differences", async () => {
  using directory = await workplace();
  await using minio = await startMinio(directory.path);
  await using open = await startS3("open");
  await using secure = await startS3("secure");
  const unlisted = [];
  const seen = new Set();
  for (const command of COMMANDS) {
    const servers = [minio, open.gateway, secure.gateway];
    const [theirs, ours, ofSecure] = await Promise.all(servers.map((server) => factsOf(command, directory.path, server)));
    for (const difference of differencesOf(ours, ofSecure)) unlisted.push(`${command} (open | secure) ${difference}`);
    for (const difference of differencesOf(ours, theirs)) {
      const known = DIFFERENCES.find((one) => one.command.test(command) && one.difference.test(difference));
      if (known === undefined) unlisted.push(`${command} (qdfs | MinIO) ${difference}`);
      seen.add(known);
    }
  }
  expect(unlisted).toEqual([]);
  expect(DIFFERENCES.filter((known) => !seen.has(known))).toEqual([]);
  expect(COMMANDS.length).toBeGreaterThan(100);
});

test.if(LONG)("mc discards the body of a refused export, as with MinIO, but its JSON has the reason", async () => {
  using directory = await workplace();
  await using minio = await startMinio(directory.path);
  await using s3 = await startS3("open");
  const advice = { "cluster iam export": "qdfs user export", "cluster bucket export": "does not support" };
  for (const [command, text] of Object.entries(advice)) {
    const words = ["mc", "--json", "admin", ...command.split(" "), "root"];
    const theirs = await run(words, directory.path, { ...minio, secretKey: "a-wrong-secret" });
    expect(theirs.stdout).toContain("Failed to parse server response");
    expect(await run(words, directory.path, s3.gateway)).toMatchObject({ code: 1, stdout: expect.stringContaining(text) });
  }
});

describe.each(["open", "secure"])("in a cluster that is %s", (kind) => {
  test.if(LONG).each([
    ["provision.sh", ["bash", "-euxo", "pipefail"]],
    ["admin-client.py", ["uv", "run", "--script"]],
  ])("%s succeeds", async (program, interpreter) => {
    using directory = await workplace();
    await using s3 = await startS3(kind);
    const { code, stdout, stderr } = await run([...interpreter, join(import.meta.dir, program)], directory.path, s3.gateway);
    expect(code, (stdout + stderr).slice(-3_000)).toBe(0);
  });
});
