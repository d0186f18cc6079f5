import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "../client.ts";
import { condaVersion, installConda } from "../installing.ts";

const VERSION = "2.36.47";

export const AWS_CLI: Client = {
  id: "aws-cli",
  language: "Shell",
  name: "awscli",
  version: VERSION,
  lacks: ["presigned-put"],
  async install({ cache, newest }) {
    const prefix = join(cache, "awscli");
    const isInstalled = existsSync(join(prefix, "bin/aws")) && condaVersion(prefix, "awscli") === VERSION;
    if (!isInstalled) await installConda(prefix, `awscli${newest ? ">=" : "="}${VERSION}`);
    return {
      command: ["bash", join(import.meta.dir, "aws-cli.sh")],
      version: condaVersion(prefix, "awscli"),
      env: { PATH: `${prefix}/bin:${process.env.PATH}` },
    };
  },
};
