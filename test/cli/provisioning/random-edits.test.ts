/**
 * A file with `prune` is edited at random, and applied by the command or a restart. In between, the machine is lost and restored.
 * Real requests must then get the rights of a new store with the last file. QDFS_FUZZ_SEED selects other histories.
 */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { provisionAtStart } from "../../../src/cli/provisioning/at-start.ts";
import { parseDeclaration } from "../../../src/cli/provisioning/declaration.ts";
import { readSource } from "../../../src/cli/provisioning/source.ts";
import { applyDeclaration } from "../../../src/host/provisioning/apply.ts";
import { runtime } from "../../host/backup/restore/store.ts";
import { scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { BUCKETS, EditedFile } from "./edited-file.ts";
import { startProvisioned } from "./store.ts";

const FIRST_SEED = Number(process.env.QDFS_FUZZ_SEED ?? 1);
const SEEDS = Array.from({ length: 8 }, (_, index) => FIRST_SEED + index);
const ROUNDS = 6;
const OBJECTS = BUCKETS.flatMap((bucket) => [`/${bucket}/a`, `/${bucket}/dir/a`]);
const REQUESTS = [
  ...[...BUCKETS.map((bucket) => `/${bucket}`), ...OBJECTS].map((path) => ["GET", path]),
  ...OBJECTS.flatMap((path) => [
    ["PUT", `${path}.new`],
    ["DELETE", `${path}.new`],
  ]),
];
const WAYS = ["command", "restart", "restart", "--if-changed"] as const;

type Store = Awaited<ReturnType<typeof startProvisioned>>;

/** Returns the warnings. */
async function run(store: Store, way: (typeof WAYS)[number], path: string, { text, env }: EditedFile): Promise<string> {
  writeFileSync(path, text);
  const said: string[] = [];
  if (way === "restart") {
    const output = { notice: () => {}, warning: (line: string) => void said.push(line) };
    await provisionAtStart(runtime, store.address, {
      file: path,
      env,
      server: "",
      targets: [],
      buckets: [],
      hasMirror: false,
      output,
    });
  } else {
    const declaration = parseDeclaration(readSource(path, env), { env });
    said.push(...(await applyDeclaration(store.target, declaration, { server: way === "command" ? undefined : way })).warnings);
  }
  return said.join("\n");
}

async function fill({ client }: Store): Promise<void> {
  await Promise.all(OBJECTS.map((path) => client.put(path, Buffer.from(path))));
}

/** The requests that are not refused: anonymous ones, and those with each present and each previous secret. */
async function rightsIn(store: Store, file: EditedFile): Promise<readonly string[]> {
  const allowed: string[] = [];
  for (const key of [undefined, ...file.keys(0), ...file.keys(1)])
    for (const [method, path] of REQUESTS) {
      const status = await store.status(key, method, path);
      if (status !== 403) allowed.push(`${key?.secretKey ?? "anonymous"}: ${method} ${path} ${status}`);
    }
  return allowed;
}

async function rightsOfNewStore(file: EditedFile, isSecure: boolean): Promise<readonly string[]> {
  await using store = await startProvisioned({ isSecure });
  await store.apply(file.textOfNewStore, { env: file.env });
  await fill(store);
  return await rightsIn(store, file);
}

test.if(LONG).each(SEEDS)("after edits and restores, a store gives the rights of a new one (QDFS_FUZZ_SEED=%d)", async (seed) => {
  using dir = scratch();
  await using machines = new AsyncDisposableStack();
  const [path, file, isSecure] = [join(dir.path, "store.toml"), new EditedFile(seed), seed % 2 === 0];
  const history: string[] = [];
  let store = machines.use(await startProvisioned({ isSecure }));
  const edit = (): void => {
    for (let count = file.pick([1, 2, 4]); count > 0; count--) file.edit();
  };
  const apply = async (way: (typeof WAYS)[number]): Promise<void> => {
    const output = await run(store, way, path, file);
    history.push(`${way}: ${file.text}`, output);
    expect(output, history.join("\n")).not.toMatch(/starts without|relies on/);
    file.applied(output);
  };
  const loseAndRestore = async (): Promise<void> => {
    const [backup, isFileNewer] = [await store.save(), file.pick([false, true])];
    if (isFileNewer) edit();
    store = machines.use(await startProvisioned({ isSecure }));
    await run(store, "restart", path, file);
    const { failures, warnings } = await store.restore(backup);
    history.push(`restore, with ${isFileNewer ? "a newer" : "the same"} file: ${warnings}`);
    expect(failures, history.join("\n")).toEqual([]);
    await apply(isFileNewer ? "command" : "restart");
  };
  /** Returns the number of allowed requests. */
  const compare = async (): Promise<number> => {
    const [rights, expected] = await Promise.all([rightsIn(store, file), rightsOfNewStore(file, isSecure)]);
    expect(rights, history.join("\n")).toEqual(expected);
    expect(await Promise.all(OBJECTS.map(store.text))).toEqual(OBJECTS);
    return rights.length;
  };

  await apply("restart");
  await fill(store);
  let allowedCount = 0;
  for (let round = 0; round < ROUNDS; round++) {
    if (round % 2 === 1) await loseAndRestore();
    for (let count = file.pick([1, 2, 3]); count > 0; count--) {
      edit();
      await apply(file.pick(WAYS));
    }
    allowedCount += await compare();
  }
  expect(allowedCount).toBeGreaterThan(0);
  file.dropAllRights();
  await apply(file.pick(WAYS));
  await compare();
});
