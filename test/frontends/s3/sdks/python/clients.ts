import { join } from "node:path";
import { buildOnce } from "../build-once.ts";
import type { Client } from "../client.ts";
import { installDebian, output } from "../installing.ts";

function fromPyPi(id: string, name: string, version: string): Client {
  return {
    id,
    language: "Python",
    name,
    version,
    async install({ cache, newest }) {
      const home = join(cache, "python", id);
      const python = join(home, "bin/python");
      const requirement = newest ? name : `${name}==${version}`;
      await buildOnce(home, [requirement, await output(["python3", "--version"])], async () => {
        if (!Bun.spawnSync(["python3", "-c", "import ensurepip"]).success) await installDebian("python3-venv");
        await output(["python3", "-m", "venv", home]);
        await output([python, "-m", "pip", "install", "--no-compile", requirement]);
      });
      return {
        command: [python, join(import.meta.dir, `use-${id}.py`)],
        version: await output([python, "-c", `from importlib.metadata import version; print(version("${name}"))`]),
        env: { PYTHONPYCACHEPREFIX: join(home, "bytecode") },
      };
    },
  };
}

export const PYTHON_CLIENTS: readonly Client[] = [
  { ...fromPyPi("boto3", "boto3", "1.45.10"), isOnShortList: true },
  { ...fromPyPi("minio-py", "minio", "7.2.20"), isOnShortList: true },
  { ...fromPyPi("libcloud", "apache-libcloud", "3.9.1"), lacks: ["copy", "presigned-get", "presigned-put", "tags", "versions"] },
  { ...fromPyPi("obstore", "obstore", "0.12.1"), lacks: ["create-bucket", "tags", "versions", "delete-bucket"] },
];
