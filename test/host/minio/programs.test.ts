/** Real programs run on both sides of a move (programs.sh). Equal listings do not prove that a program still finds its data. */
import { test } from "bun:test";
import { join } from "node:path";
import { run } from "../../../src/tools/run-command.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { runTool } from "./run-tool.ts";

const newDir = temporaryDirs();

/** Returns the path of a Python that has Celery. */
function installCelery(uv: string): string {
  const script = join(import.meta.dir, "programs-celery.py");
  run([uv, "sync", "--script", script]);
  return run([uv, "python", "find", "--script", script]).trim();
}

test.if(LONG)(
  "Celery, restic and rclone go on with unchanged settings after a move, and after MinIO's files are removed",
  async () => {
    const python = installCelery(join(await installClients(), "uv"));
    const home = newDir();
    const root = join(home, "drive");
    await using minio = await startMinio(home, ROOT_KEY);
    const usePrograms = (turn: number) =>
      runTool(minio, home, "bash", join(import.meta.dir, "programs.sh"), String(turn), python);
    const sameAddress = ["--address", new URL(minio.endpoint).host];
    await usePrograms(0);
    await minio[Symbol.asyncDispose]();
    {
      await using server = await launch(root, sameAddress);
      await server.ready;
      await usePrograms(1);
    }
    await using server = await launch(root, [...sameAddress, "--remove-minio"]);
    await server.ready;
    await until(() => server.log().includes("--remove-minio deleted"), "MinIO's files are removed");
    await usePrograms(2);
  },
);
