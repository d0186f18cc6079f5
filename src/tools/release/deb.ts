/** The Debian package, from the files in deploy/debian. */
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { VERSION } from "../../core/base/version.ts";
import { LICENSES_FILE } from "../licenses.ts";
import { DIST, ROOT } from "../repository.ts";
import { run } from "../run-command.ts";
import { manPage } from "./man-page.ts";

/**
 * dpkg's conffiles. They must stay as they were released, because dpkg interrupts an upgrade that changes a file which the
 * operator has edited. server.toml differs between releases, so it is a template that postinst copies if the file is missing.
 */
const CONFIGURATIONS = ["qdfs.toml"];
/** The systemd units. The maintainer scripts also list them. */
const UNITS = [
  { name: "qdfs", command: "up", description: "on one machine" },
  { name: "qdfs-server", command: "server", description: "machine of a cluster", configuration: "server.toml" },
  { name: "qdfs-supernode", command: "supernode", description: "SuperNode" },
  { name: "qdfs-datanode", command: "datanode", description: "DataNodes" },
  { name: "qdfs-s3", command: "s3", description: "S3 gateway" },
];

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");

/** A file of deploy/debian, with its @NAME@ filled in. */
function fill(template: string, values: Readonly<Record<string, string>>): string {
  return read(`deploy/debian/${template}`).replaceAll(/@([A-Z]+)@/g, (all, name: string) => values[name] ?? all);
}

function completion(shell: string): string {
  return run([process.execPath, "src/main.ts", "completion", shell], ROOT);
}

export async function buildDeb(executable: string, architecture: string, outfile: string, scratch: string): Promise<void> {
  const tree = mkdtempSync(join(scratch, "deb-"));
  chmodSync(tree, 0o755);
  const sums: string[] = [];
  let sizeKiB = 0;
  const write = (path: string, content: string | Buffer, mode = 0o644): void => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    writeFileSync(join(tree, path), content, { mode });
  };
  const install = (path: string, content: string | Buffer, mode?: number): void => {
    write(path, content, mode);
    sums.push(`${Bun.CryptoHasher.hash("md5", content, "hex")}  ${path}\n`);
    sizeKiB += Math.ceil(Buffer.byteLength(content) / 1024);
  };

  install("usr/bin/qdfs", readFileSync(executable), 0o755);
  // Where mount(8) looks for the helpers of the types `qdfs` and `fuse.qdfs`.
  mkdirSync(join(tree, "usr/sbin"));
  for (const helper of ["mount.qdfs", "mount.fuse.qdfs"]) symlinkSync("../bin/qdfs", join(tree, "usr/sbin", helper));
  for (const { name, command, description, configuration = "qdfs.toml" } of UNITS) {
    const values = { NAME: name, COMMAND: command, DESCRIPTION: description, CONFIGURATION: configuration };
    install(`usr/lib/systemd/system/${name}.service`, fill("qdfs.service.in", values));
  }
  install("usr/share/bash-completion/completions/qdfs", completion("bash"));
  // zsh runs this file in place of the function that it defines, so it has to call it.
  install("usr/share/zsh/vendor-completions/_qdfs", `${completion("zsh")}_qdfs "$@"\n`);
  install("usr/share/fish/vendor_completions.d/qdfs.fish", completion("fish"));
  install("usr/share/doc/qdfs/copyright", read("LICENSE"));
  install(`usr/share/doc/qdfs/${LICENSES_FILE}`, readFileSync(join(DIST, LICENSES_FILE)));
  for (const file of [...new Bun.Glob("**/*").scanSync(join(ROOT, "docs"))].sort())
    install(`usr/share/doc/qdfs/${file}`, readFileSync(join(ROOT, "docs", file)));
  // A comment in qdfs.toml names this path.
  symlinkSync("operations/gateways.md", join(tree, "usr/share/doc/qdfs/install.md"));
  install("usr/share/man/man1/qdfs.1.gz", Buffer.from(Bun.gzipSync(await manPage(), { level: 9 })));
  install("usr/share/qdfs/server.toml", read("deploy/debian/server.toml"));
  for (const file of CONFIGURATIONS) write(`etc/qdfs/${file}`, read(`deploy/debian/${file}`));

  // For dpkg, 1.0-rc.1 is newer than 1.0, and 1.0~rc.1 is older.
  const version = VERSION.replace("-", "~");
  write("DEBIAN/control", fill("control", { VERSION: version, ARCHITECTURE: architecture, SIZE: String(sizeKiB) }));
  write("DEBIAN/conffiles", CONFIGURATIONS.map((file) => `/etc/qdfs/${file}\n`).join(""));
  write("DEBIAN/md5sums", sums.join(""));
  for (const script of ["postinst", "prerm", "postrm"]) write(`DEBIAN/${script}`, read(`deploy/debian/${script}`), 0o755);
  // Every dpkg that comes with a glibc new enough for qdfs reads zstd.
  run(["dpkg-deb", "--root-owner-group", "-Zzstd", "-z9", "--build", tree, outfile]);
}
