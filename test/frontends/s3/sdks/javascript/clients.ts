import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buildOnce } from "../build-once.ts";
import type { Client } from "../client.ts";
import { output } from "../installing.ts";

/** `companions` are further packages that the program needs, with their versions. */
function fromNpm(id: string, name: string, version: string, companions: Readonly<Record<string, string>> = {}): Client {
  return {
    id,
    language: "JavaScript",
    name,
    version,
    async install({ cache, newest }) {
      const home = join(cache, id);
      const packages = Object.entries({ [name]: version, ...companions }).map(
        ([each, pinned]) => `${each}@${newest ? "latest" : pinned}`,
      );
      await buildOnce(home, packages, () => output(["npm", "install", "--prefix", home, "--no-audit", "--no-fund", ...packages]));
      const modules = join(home, "node_modules");
      const runtime = name === "bun" ? join(modules, ".bin/bun") : "node";
      return {
        command: [runtime, join(import.meta.dir, `${id}.mjs`)],
        version: JSON.parse(readFileSync(join(modules, name, "package.json"), "utf8")).version,
        env: { INSTALLED_IN: home },
      };
    },
  };
}

const SDK_3_COMPANIONS = { "@aws-sdk/lib-storage": "3.1203.0", "@aws-sdk/s3-request-presigner": "3.1203.0" };

export const JAVASCRIPT_CLIENTS: readonly Client[] = [
  { ...fromNpm("aws-js-3", "@aws-sdk/client-s3", "3.1203.0", SDK_3_COMPANIONS), isOnShortList: true },
  fromNpm("aws-js-2", "aws-sdk", "2.1693.0"),
  { ...fromNpm("minio-js", "minio", "8.0.7"), isOnShortList: true },
  {
    ...fromNpm("bun", "bun", "1.5.0"),
    name: "Bun.S3Client",
    lacks: ["create-bucket", "copy", "tags", "versions", "delete-bucket"],
  },
];
