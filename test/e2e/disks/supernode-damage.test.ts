/** `qdfs server` with bad sectors in the databases of its SuperNodes. The tests follow the advice that it prints. */
import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../../src/tools/free-port.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_8_0, RELEASE_0_9_0, releaseOf } from "../../support/old-release.ts";
import { launch } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();

async function storeOn(disks: number) {
  const home = temporary();
  for (let disk = 1; disk <= disks; disk++) mkdirSync(join(home, `d${disk}`));
  const flags = [
    "--port",
    String(await freePort([1, 2, 80, 81, 82, 100, 101, 102, 103, 181, 182, 183])),
    "--bucket",
    "data",
    "--secure",
  ];
  const list = join(home, disks === 1 ? "d1" : `d{1...${disks}}`);
  const env: Record<string, string> = { HOME: home, ...(disks > 1 && { QDFS_SERVER_DIR: join(home, "d1") }) };
  const qdfs = (...args: string[]) => Bun.$`${builtBinary()} ${args}`.env(env).quiet();
  const users: string[] = [];
  return {
    qdfs,
    start: (binary = builtBinary()) => launch(list, flags, binary, { HOME: home }),
    damage(pattern: string): void {
      for (const file of new Bun.Glob(pattern).scanSync({ cwd: home, absolute: true }))
        writeFileSync(file, readFileSync(file).fill(0, 0, 512));
    },
    /** Checks all that was stored so far, and adds a file and a user. */
    async use(): Promise<void> {
      const name = `user-${users.length}`;
      await qdfs("ls", "/");
      await until(async () => (await qdfs("status", "--json").nothrow().text()).includes('"state":"ok"'), "the store is healthy");
      await qdfs("user", "add", name);
      await qdfs("put", import.meta.path, `/data/${name}`);
      users.push(name);
      for (const listed of [await qdfs("user", "ls").text(), await qdfs("ls", "/data").text()])
        for (const user of users) expect(listed).toContain(user);
    },
    async serveOnce(): Promise<string> {
      await using server = await this.start();
      const { supernode } = await server.ready;
      if (disks === 1) env.QDFS_SUPERNODE = supernode;
      await this.use();
      return server.log();
    },
  };
}

for (const disks of [1, 2, 3]) {
  test.if(LONG || disks === 1)(
    `on ${disks} disks, damaged databases are repaired, and the advice works if the copy is damaged, too`,
    async () => {
      const store = await storeOn(disks);
      await store.serveOnce();
      store.damage("d*/super*/{map,catalogue,events}.db");
      const log = await store.serveOnce();
      for (const words of ["restored from its copy", "new list of all files", "new event log"]) expect(log).toContain(words);

      store.damage("d*/super/map.{db,copy}");
      const refused = await store.start();
      await refused.says("`mv ").finally(refused[Symbol.asyncDispose]);
      await Bun.$`sh -c ${/`(mv .*?)`/.exec(refused.log())?.[1]}`;
      await using server = await store.start();
      await server.ready;
      const further = /`qdfs (recover .*?)`/.exec(refused.log())?.[1];
      if (further !== undefined) await store.qdfs(...further.split(" "));
      await store.use();
    },
  );
}

test.if(LONG)("the copy of a map does not count if 0.8.0, which does not keep it, has served since", async () => {
  const [old, newer] = [RELEASE_0_8_0, RELEASE_0_9_0].map(({ commit }) => releaseOf(commit));
  const store = await storeOn(1);
  for (const binary of [old, newer, old]) {
    await using server = await store.start(binary);
    await server.ready;
  }
  store.damage("d1/super/map.db");
  await using refused = await store.start();
  await expect(refused.ready).rejects.toThrow("map.db-lost");
});
