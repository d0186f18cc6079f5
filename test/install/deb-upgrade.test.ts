/** Runs dpkg without a terminal, in a temporary overlay of this machine's root file system. Needs root on Debian. */
import { beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatExecutableLicenses, LICENSES_FILE } from "../../src/tools/licenses.ts";
import { buildDeb } from "../../src/tools/release/deb.ts";
import { DIST, ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";
import { builtBinary } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { RELEASE_0_3_0, RELEASE_0_4_0 } from "../support/old-release.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const canRun = LONG && process.getuid?.() === 0 && Bun.which("dpkg") !== null;
if (LONG && !canRun) process.stderr.write("\n*** SKIPPED: upgrading the Debian package needs root and dpkg\n");

const newDir = temporaryDirs();
const packages = newDir();
const FILES = "/etc/qdfs/qdfs.toml /etc/qdfs/server.toml";
/** The flag overrides a dpkg.cfg that would answer the question. */
const INSTALL = "dpkg >&2 --no-triggers --force-depends --refuse-confold,confnew,confdef --install";

function inOverlay(script: string): string {
  const enter = `mount -t tmpfs tmpfs "$0"; cd "$0"; mkdir upper work root
    mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work overlay root
    mount -t tmpfs tmpfs root/run; mount --bind "$1" root/mnt; chroot root sh -ec "$2" </dev/null`;
  return run(["unshare", "--mount", "sh", "-ec", enter, newDir(), packages, script]);
}

/** Packs the conffiles and the maintainer scripts of a release, which are all that an upgrade can ask about. */
function packRelease(commit: string): void {
  const tree = join(newDir(), "tree");
  for (const folder of ["DEBIAN", "etc/qdfs"]) mkdirSync(join(tree, folder), { recursive: true });
  for (const path of [...FILES.split(" "), "DEBIAN/postinst", "DEBIAN/prerm", "DEBIAN/postrm"]) {
    const content = run(["git", "show", `${commit}:deploy/debian/${path.split("/").at(-1)}`], ROOT);
    writeFileSync(join(tree, path), content, { mode: 0o755 });
  }
  writeFileSync(join(tree, "DEBIAN/conffiles"), `${FILES.replace(" ", "\n")}\n`);
  writeFileSync(
    join(tree, "DEBIAN/control"),
    "Package: qdfs\nVersion: 0\nArchitecture: all\nMaintainer: qdfs\nDescription: old\n",
  );
  run(["dpkg-deb", "--build", tree, join(packages, "old.deb")]);
}

describe.if(canRun)("the Debian package", () => {
  beforeAll(async () => {
    await Bun.write(join(DIST, LICENSES_FILE), await formatExecutableLicenses());
    await buildDeb(builtBinary(), "all", join(packages, "new.deb"), newDir());
  });

  test.each([RELEASE_0_3_0, RELEASE_0_4_0])("keeps edited settings of $commit through an upgrade", ({ commit }) => {
    packRelease(commit);
    const lastLines = inOverlay(`${INSTALL} /mnt/old.deb; echo '# mine' | tee -a ${FILES} >&2
      ${INSTALL} /mnt/new.deb; tail -qn 1 ${FILES}`);
    expect(lastLines).toBe("# mine\n".repeat(2));
  });

  test("creates a private file for variables, closes one that others could read, and purges it only if it is empty", () => {
    const [file, purge] = ["/etc/default/qdfs", "dpkg >&2 --no-triggers --purge qdfs"];
    const output = inOverlay(`${INSTALL} /mnt/new.deb; stat -c '%a %U' ${file}; ${purge}; test ! -e ${file}
      echo MINIO_ROOT_PASSWORD=mine > ${file}; chmod 644 ${file}
      ${INSTALL} /mnt/new.deb; stat -c %a ${file}; ${purge}; cat ${file}`);
    expect(output).toBe("600 root\n640\nMINIO_ROOT_PASSWORD=mine\n");
  });

  test("creates server.toml at the first installation, and removes it at a purge", () => {
    const output = inOverlay(
      `${INSTALL} /mnt/new.deb; cat /etc/qdfs/server.toml; dpkg --no-triggers --purge qdfs; test ! -e /etc/qdfs`,
    );
    expect(output).toContain("[server]");
  });
});
