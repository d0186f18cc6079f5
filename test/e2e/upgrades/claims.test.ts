/** A rollback of a store that has a policy with claims. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { statusOf } from "../../host/minio/requests.ts";
import { policyOf, statement } from "../../host/minio/writer.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_4_0, releaseOf } from "../../support/old-release.ts";
import { foundWith, launch } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();

test.if(LONG)(
  "release 0.4.0 keeps a policy with claims, denies everything to its holders, and serves all other users",
  async () => {
    const [directory, file] = [newDir(), join(newDir(), "policy.json")];
    writeFileSync(file, JSON.stringify(policyOf(statement("Allow", "*", "*"), statement("Deny", "*", `docs/\${jwt:sub}/*`))));
    await foundWith(releaseOf(RELEASE_0_4_0.commit), directory);
    const keys = [];
    const statusesWith = async (binary: string, ...commands: string[][]): Promise<number[]> => {
      await using server = await launch(directory, ["--bucket", "docs"], binary);
      const env = { HOME: `${directory}/.qdfs/home`, QDFS_SUPERNODE: (await server.ready).supernode };
      for (const command of commands) {
        const child = Bun.spawn([binary, ...command, "--json"], { env });
        const text = await new Response(child.stdout).text();
        expect(await child.exited, text).toBe(0);
        if (command[1] === "add") keys.push(JSON.parse(text));
      }
      return await Promise.all(
        keys.flatMap((key) => ["docs/a", "docs/x/a"].map((name) => statusOf({ ...key, endpoint: server.endpoint }, "PUT", name))),
      );
    };
    const add = (name: string, policy: string): string[] => ["user", "add", name, "--policy", policy];
    expect(await statusesWith(builtBinary(), ["user", "policy", "claims", file], add("anna", "claims"))).toEqual([200, 403]);
    expect(await statusesWith(releaseOf(RELEASE_0_4_0.commit), add("bert", "readwrite"), ["user", "ls"])).toEqual([
      403, 403, 200, 200,
    ]);
    expect(await statusesWith(builtBinary())).toEqual([200, 403, 200, 200]);
  },
);
