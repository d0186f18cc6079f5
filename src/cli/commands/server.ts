import { join } from "node:path";
import { Command, Option } from "clipanion";
import { type Exit, QdfsError } from "../../base/errors.ts";
import { habitualFlag } from "../flags/options.ts";
import type { Output } from "../output/output.ts";
import { bucketDirectories, certificateIn, minioSettingsOf, onlyDirectory, parseListenAddress } from "../serve/minio-settings.ts";
import { UpCommand } from "./up.ts";

export class MinioServerCommand extends UpCommand {
  static override paths = [["server"]];
  static override usage = Command.Usage({
    details: `
      Replaces \`minio server DIR\`. This is \`qdfs up --host\` with MinIO's arguments and defaults: one DataNode, S3 on port
      9000 and the web console on port 9001 of all addresses, and CORS for every origin.

      The access key comes from MINIO_ROOT_USER and MINIO_ROOT_PASSWORD. Without them, one is generated and printed. Buckets
      come from MINIO_DEFAULT_BUCKETS, and from empty directories in DIR. docs/start/one-machine.md lists the other variables.

      qdfs cannot read MinIO's data directory. Give it an empty one, and copy the buckets with \`qdfs import\`.
    `,
    examples: [
      ["As in a compose file", "$0 server /data --console-address :9001"],
      ["For this machine only", "$0 server ./data --address 127.0.0.1:9000"],
    ],
  });

  readonly directories = Option.Rest({ name: "DIR" });
  readonly address = Option.String("--address", { description: "[HOST]:PORT address of the S3 API (default: :9000)" });
  readonly consoleAddress = Option.String("--console-address", {
    description: "[HOST]:PORT address of the web console (default: the host of S3, and the next port)",
  });
  readonly certsDir = Option.String("-S,--certs-dir", {
    description: "DIR serve HTTPS if this directory has public.crt and private.key (default: ~/.minio/certs)",
  });
  readonly configDir = Option.String("-C,--config-dir", { description: "DIR the same as --certs-dir DIR/certs" });
  /** MinIO's --compat has no effect here, because ETags are always S3-compatible. */
  readonly compat = habitualFlag("--compat");
  /** MinIO's --anonymous has no effect here, because a key that the user supplied is never printed. */
  readonly anonymous = habitualFlag("--anonymous");
  override readonly nodes = Option.String("--nodes", {
    description: "K number of DataNodes (default: as at the last start, initially 1)",
  });

  override async run(output: Output): Promise<Exit> {
    const minio = minioSettingsOf(process.env);
    const s3 = parseListenAddress(this.address ?? minio.address, "--address");
    const page = parseListenAddress(this.consoleAddress ?? minio.consoleAddress, "--console-address");
    const data = onlyDirectory(this.directories) ?? this.data ?? onlyDirectory(minio.data?.split(/\s+/) ?? []);
    if (data === undefined && !this.temp) throw new QdfsError("BAD_USAGE", "a directory is required, as in: qdfs server /data");
    const { empty = [], filled = [] } = data === undefined ? {} : bucketDirectories(data);
    const certsDir = this.certsDir ?? (this.configDir === undefined ? undefined : join(this.configDir, "certs"));
    const flags = {
      ...this,
      ...(this.tlsCert === undefined && this.tlsKey === undefined && certificateIn(certsDir)),
      data,
      nodesDefault: 1,
      host: s3.host ?? this.host ?? (await everyAddress()),
      s3Port: s3.port ?? this.s3Port ?? "9000",
      consoleHost: page.host,
      consolePort: page.port ?? this.consolePort,
      noConsole: this.noConsole || minio.noConsole,
      region: this.region ?? minio.region,
      domain: this.domain ?? minio.domain,
      publicMetrics: this.publicMetrics || minio.publicMetrics,
      corsOrigin: this.corsOrigin ?? [minio.corsOrigin],
      bucket: [...empty, ...minio.buckets, ...this.bucket],
    };
    const unserved = filled.map((name) => `the files in ${data}/${name} are not served. \`qdfs sync\` copies them into a bucket`);
    return await this.up(output, flags, [...minio.notices, ...unserved]);
  }
}

/** The wildcard address to listen on. It includes IPv6 if available, because in many containers localhost is ::1. */
async function everyAddress(): Promise<string> {
  const { createServer } = await import("node:net");
  return await new Promise((resolve) => {
    const probe = createServer().once("error", () => resolve("0.0.0.0"));
    probe.listen({ host: "::1", port: 0 }, () => probe.close(() => resolve("::")));
  });
}
