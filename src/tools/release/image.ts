/**
 * The container image, from deploy/Dockerfile. It needs neither a Docker engine nor an image registry: mmdebstrap makes the base
 * from Debian's packages, and buildah runs the Dockerfile.
 */
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { VERSION } from "../../base/version.ts";
import { currentCommit } from "../executable.ts";
import { LICENSES_FILE } from "../licenses.ts";
import { DIST, ROOT } from "../repository.ts";
import { run } from "../run-command.ts";

const NAME = `qdfs:${VERSION}`;
const OCI = "application/vnd.oci.image";

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

/** Writes a tar file with the root file system of a small Debian. */
export function bootstrapDebian(outfile: string, packages: readonly string[]): void {
  const leftOut = ["doc", "info", "locale", "man"].map((name) => `--dpkgopt=path-exclude=/usr/share/${name}/*`);
  run([
    ...["mmdebstrap", "--variant=apt", `--include=${["passwd", ...packages]}`],
    ...[...leftOut, "--dpkgopt=path-include=/usr/share/doc/*/copyright"],
    // These files were copied from the build machine, so they are removed.
    '--customize-hook=rm "$1/etc/hostname" "$1/etc/resolv.conf"',
    ...["bookworm", outfile],
  ]);
}

/** buildah, with a store of its own in a directory. */
export class ImageStore {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Makes an image of a tar file. */
  import(rootfs: string, name: string): void {
    const container = this.#buildah("from", "scratch").trim();
    this.#buildah("add", container, rootfs);
    this.#buildah("commit", "--rm", container, name);
  }

  /** Builds deploy/Dockerfile with the files of `context`, and writes the image as an OCI archive. */
  build(context: string, flags: readonly string[], outfile: string): void {
    // buildah keeps a health check only in Docker's format.
    const own = ["--format=docker", "--isolation=chroot", "--pull-never", `--tag=${NAME}`];
    const file = join(context, "deploy/Dockerfile");
    this.#buildah("build", ...own, ...flags, `--file=${file}`, `--ignorefile=${file}.dockerignore`, context);
    const layout = mkdtempSync(join(this.#directory, "layout-"));
    this.#buildah("push", "--disable-compression=false", NAME, `dir:${layout}`);
    run(["tar", "--owner=0", "--group=0", "-cf", outfile, ...convertToOci(layout)], layout);
  }

  /** Removes the images. Without root, their files belong to user ids that only buildah can use. */
  clear(): void {
    this.#buildah("rm", "--all");
    this.#buildah("rmi", "--all", "--force");
  }

  #buildah(...args: string[]): string {
    const store = [`--root=${this.#directory}/store`, `--runroot=${this.#directory}/run`, "--storage-driver=vfs"];
    return run(["buildah", ...store, ...args]);
  }
}

/**
 * Rearranges what `buildah push` wrote into an OCI layout, and returns the names in it. buildah's own conversion would drop the
 * health check. Here the configuration stays as it is, and Docker and Podman read the check from it.
 */
function convertToOci(layout: string): readonly string[] {
  const pushed: { config: Descriptor; layers: Descriptor[] } = JSON.parse(readFileSync(join(layout, "manifest.json"), "utf8"));
  const pathOf = ({ digest }: Descriptor): string => `blobs/${digest.replace(":", "/")}`;
  mkdirSync(join(layout, "blobs/sha256"), { recursive: true });
  for (const blob of [pushed.config, ...pushed.layers])
    renameSync(join(layout, blob.digest.slice(7)), join(layout, pathOf(blob)));

  const mediaType = `${OCI}.manifest.v1+json`;
  const config = { ...pushed.config, mediaType: `${OCI}.config.v1+json` };
  const layers = pushed.layers.map((layer) => ({
    ...layer,
    mediaType: `${OCI}.layer.v1.tar${layer.mediaType.endsWith("gzip") ? "+gzip" : ""}`,
  }));
  const text = JSON.stringify({ schemaVersion: 2, mediaType, config, layers });
  const manifest = { mediaType, digest: `sha256:${Bun.CryptoHasher.hash("sha256", text, "hex")}`, size: text.length };
  writeFileSync(join(layout, pathOf(manifest)), text);

  const annotations = { "org.opencontainers.image.ref.name": VERSION, "io.containerd.image.name": `docker.io/library/${NAME}` };
  const files = {
    "oci-layout": { imageLayoutVersion: "1.0.0" },
    "index.json": { schemaVersion: 2, manifests: [{ ...manifest, annotations }] },
    // For `docker load` without containerd's store.
    "manifest.json": [{ Config: pathOf(config), RepoTags: [NAME], Layers: layers.map(pathOf) }],
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(layout, name), JSON.stringify(content));
  return [...Object.keys(files), "blobs"];
}

export function buildImage(executable: string, outfile: string, scratch: string): void {
  const built = join(scratch, "built");
  mkdirSync(join(built, "src/dist"), { recursive: true });
  copyFileSync(executable, join(built, "src/dist/qdfs"));
  copyFileSync(join(DIST, LICENSES_FILE), join(built, "src/dist", LICENSES_FILE));
  process.stderr.write("release:   downloading and unpacking Debian for the base image (a few minutes)\n");
  bootstrapDebian(join(scratch, "debian.tar"), []);
  const store = new ImageStore(scratch);
  try {
    store.import(join(scratch, "debian.tar"), "localhost/debian");
    const labels = [`version=${VERSION}`, `revision=${currentCommit()}`].map(
      (label) => `--label=org.opencontainers.image.${label}`,
    );
    process.stderr.write("release:   building deploy/Dockerfile and compressing its layers (a few minutes)\n");
    store.build(ROOT, ["--build-arg=BASE_IMAGE=localhost/debian", `--build-context=build=${built}`, ...labels], outfile);
  } finally {
    store.clear();
  }
}
