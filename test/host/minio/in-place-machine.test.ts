/** The life of a store that begins on six drives of MinIO, with real processes. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { readMoveRecord } from "../../../src/host/minio/migration-record.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { DriveSetWriter } from "./drive-set.ts";
import { send, statusOf } from "./requests.ts";
import { hashesIn, policyOf, statement } from "./writer.ts";

useFewPartitions();

const newDir = temporaryDirs();

test.if(LONG && process.platform === "linux")(
  "a killed move continues with MinIO's parity, --remove-minio empties the drives, and the first drive may be lost",
  async () => {
    const [top, HOME] = [newDir(), newDir()];
    const minio = new DriveSetWriter(top, 3, 3);
    const { roots } = minio;
    const body = randomBytes(5_000_000);
    const policy = policyOf(statement("Allow", "GetObject", "photos/*", { Principal: { AWS: ["*"] } }));
    minio.bucket("photos", { PolicyConfigJSON: JSON.stringify(policy) });
    minio.object("photos/large", { body });
    minio.object("photos/small", { body: "small" });
    minio.drives[0].object("photos/gone", { body: "stale" });
    const originals = roots.map(hashesIn);
    const port = String(await freePort(Array.from({ length: 199 }, (_, index) => index + 1)));
    const start = (...flags: string[]) => launch(join(top, "data{1...6}"), ["--port", port, ...flags], builtBinary(), { HOME });
    const ask = (command: string) => Bun.$`${builtBinary()} ${command} --json`.env({ HOME, QDFS_SERVER_DIR: roots[0] }).json();
    const readRecord = () => readMoveRecord(join(roots[0], ".qdfs"));
    {
      // The next start drops this flag, and so gets another quorum and code.
      await using server = await start("--quorum", "n=3");
      await server.says("the copy takes about");
      await until(() => readRecord().fingerprint !== undefined, "the copy has begun");
      await server.kill();
      expect(readRecord().state).toBe("copying");
    }
    {
      await using server = await start();
      await server.ready;
      expect((await ask("status")).quorum.n).toBe(6);
      expect(await ask("storage")).toMatchObject({ code: "3+3", directShards: true });
      expect(await statusOf(server, "DELETE", "photos/small")).toBe(204);
      expect(roots.map(hashesIn)).toEqual(originals);
    }
    {
      await using server = await start("--remove-minio");
      await server.says("--remove-minio deleted 2 objects");
      expect((await ask("status")).quorum.n).toBe(6);
      for (const root of roots) expect(Object.keys(hashesIn(root))).toEqual([".minio.sys/format.json"]);
    }
    rmSync(roots[0], { recursive: true });
    await using server = await start();
    await server.ready;
    expect((await send({ endpoint: server.endpoint }, "GET", "photos/large")).bytes).toEqual(body);
    expect([await statusOf(server, "GET", "photos/small"), await statusOf(server, "GET", "photos/gone")]).toEqual([404, 404]);
  },
);
