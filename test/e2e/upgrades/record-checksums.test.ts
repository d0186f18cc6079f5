/** A rollback of a store whose records have checksums. */
import { expect, test } from "bun:test";
import { send } from "../../host/minio/requests.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_8_0, releaseOf } from "../../support/old-release.ts";
import { foundWith, launch } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();

test.if(LONG)("release 0.8.0 changes records that have checksums, and no scrub takes that for damage", async () => {
  const directory = newDir();
  await foundWith(releaseOf(RELEASE_0_8_0.commit), directory);
  for (const [round, binary] of [builtBinary(), releaseOf(RELEASE_0_8_0.commit), builtBinary()].entries()) {
    await using server = await launch(directory, ["--bucket", "docs"], binary);
    const env = { HOME: `${directory}/.qdfs/home`, QDFS_SUPERNODE: (await server.ready).supernode };
    if (round > 0) expect((await send(server, "GET", "docs/a")).text()).toBe(`round ${round - 1}`);
    for (const name of ["a", round]) await send(server, "PUT", `docs/${name}`, { body: `round ${round}` });
    expect((await send(server, "DELETE", `docs/${round - 1}`)).status).toBe(204);
    const scrub = Bun.spawn([binary, "scrub", "--until-done"], { env });
    expect(await new Response(scrub.stdout).text()).toContain("no bad copies");
    expect(await scrub.exited).toBe(0);
  }
});
