/** Mounts FUSE volumes for tests, with programs that stay in the foreground. */
import { existsSync, mkdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { run } from "../../../src/tools/run-command.ts";
import { scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

export const CAN_MOUNT = process.getuid?.() === 0 && existsSync("/dev/fuse") && Bun.which("apt-get") !== null;
if (LONG && !CAN_MOUNT) process.stderr.write("\n*** SKIPPED: FUSE volumes need root on Debian, and /dev/fuse\n");

interface MountedVolume extends AsyncDisposable {
  readonly point: string;
  /** A path on the volume. */
  readonly data: string;
  readonly daemon: Bun.Subprocess;
}

/** Without `source`, the volume shows a new, empty directory. */
export async function mounted(program: readonly string[], source?: string): Promise<MountedVolume> {
  const directory = scratch();
  const [empty, point] = [join(directory.path, "source"), join(directory.path, "point")];
  for (const path of [empty, point]) mkdirSync(path);
  const daemon = Bun.spawn([...program, source ?? empty, point], { env: { PATH: process.env.PATH, HOME: directory.path } });
  endWithThisProcess(daemon);
  await until(() => statSync(point).dev !== statSync(dirname(point)).dev, "the volume is mounted", 60_000);
  return {
    point,
    data: join(point, "data"),
    daemon,
    [Symbol.asyncDispose]: async () => {
      run(["umount", "--lazy", point]);
      daemon.kill("SIGKILL");
      await daemon.exited;
      directory[Symbol.dispose]();
    },
  };
}
