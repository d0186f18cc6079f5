/** The clients for Go. The package `scenario` has their steps, and each client has a program that makes its calls. */
import { cpSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { buildOnce } from "../build-once.ts";
import type { Client } from "../client.ts";
import { installConda, output } from "../installing.ts";

async function findGo(cache: string): Promise<string> {
  if (Bun.which("go")) return "go";
  const go = join(cache, "go/compiler/bin/go");
  if (!existsSync(go)) await installConda(join(cache, "go/compiler"), "go-nocgo");
  return go;
}

/** `id` is also the folder of the program. `modules` are written as `path@version`, and the first one is the SDK. */
function client(id: string, name: string, modules: readonly string[], more: Partial<Client> = {}): Client {
  const [sdk, version] = modules[0].split("@v");
  return {
    id,
    language: "Go",
    name,
    version,
    ...more,
    async install({ cache, newest }) {
      const cwd = join(cache, "go", id);
      const compiler = await findGo(cache);
      const go = (...args: string[]): Promise<string> => output([compiler, ...args], { cwd, env: { CGO_ENABLED: "0" } });
      const sources = ["scenario/scenario.go", `${id}/main.go`];
      const texts = sources.map((path) => readFileSync(join(import.meta.dir, path), "utf8"));
      await buildOnce(cwd, [...modules, ...texts], async () => {
        for (const path of sources) cpSync(join(import.meta.dir, path), join(cwd, path));
        await go("mod", "init", "clients");
        await go("get", ...modules.map((module) => (newest ? module.replace(/@.*/, "@latest") : module)));
        await go("build", "-mod=mod", "-ldflags=-s", "-o", "program", `./${id}`);
      });
      return { command: [join(cwd, "program")], version: (await go("list", "-m", "-f", "{{.Version}}", sdk)).slice(1) };
    },
  };
}

const SDK_2 = [
  "github.com/aws/aws-sdk-go-v2/service/s3@v1.116.1",
  "github.com/aws/aws-sdk-go-v2/config@v1.33.26",
  "github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager@v0.5.11",
];

export const GO_CLIENTS: readonly Client[] = [
  client("aws-go-2", "AWS SDK 2 (`service/s3`)", SDK_2, { isOnShortList: true }),
  client("aws-go-1", "AWS SDK 1", ["github.com/aws/aws-sdk-go@v1.55.8"]),
  client("minio-go", "minio-go", ["github.com/minio/minio-go/v7@v7.4.1"], { isOnShortList: true }),
];
