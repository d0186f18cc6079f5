/** The AWS SDK for C++, as conda-forge builds it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buildOnce } from "../build-once.ts";
import type { Client } from "../client.ts";
import { condaVersion, installConda, installDebian, output } from "../installing.ts";

const VERSION = "1.11.833";
const SOURCE = join(import.meta.dir, "main.cpp");
const LIBRARIES = ["-laws-cpp-sdk-transfer", "-laws-cpp-sdk-s3", "-laws-cpp-sdk-core", "-laws-crt-cpp", "-laws-c-common"];

export const CPP_CLIENTS: readonly Client[] = [
  {
    id: "aws-cpp",
    language: "C++",
    name: "AWS SDK",
    version: VERSION,
    async install({ cache, newest }) {
      const home = join(cache, "cpp");
      const sdk = join(home, "sdk");
      const program = join(home, "program");
      await buildOnce(home, [readFileSync(SOURCE, "utf8"), VERSION], async () => {
        if (!Bun.which("g++")) await installDebian("g++");
        await installConda(sdk, newest ? "aws-sdk-cpp" : `aws-sdk-cpp=${VERSION}`);
        const paths = [`-I${sdk}/include`, `-L${sdk}/lib`, `-Wl,-rpath,${sdk}/lib`];
        await output(["g++", "-std=c++23", SOURCE, "-o", program, ...paths, ...LIBRARIES]);
      });
      return { command: [program], version: condaVersion(sdk, "aws-sdk-cpp") };
    },
  },
];
