import { randomBytes } from "node:crypto";
import { appendFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { connect } from "../../../client/connect.ts";
import type { FileAccess } from "../../../client/file-access.ts";
import { formatRoundSize } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { connectFiles } from "../../../frontends/files-service/connect.ts";
import { endWithThisProcess } from "../../children.ts";
import type { Block } from "../../markdown.ts";
import { BINARY, ROOT } from "../../repository.ts";
import { run } from "../../run-command.ts";
import { Figures, inTurns } from "../figures.ts";
import { applyLoad, prepare, putAndGet, titleOf, unitsOf } from "../load.ts";
import { flushFileSystem, peakMemoryMib } from "../machine.ts";
import type { Scratch } from "../scratch.ts";
import { type Section, say } from "../section.ts";
import type { Client } from "../store.ts";
import { startServers } from "../stores/qdfs.ts";

const LOADS = [...putAndGet(4 * KIB, 1), ...putAndGet(4 * KIB, 32), ...putAndGet(64 * MIB, 1)];
const GRPCIO_VERSION = "1.76.0";
/** The file that shows whether memory grows is this many times as large as that of the rounds. */
const LARGE_FACTOR = 8;
const SAMPLE_MS = 20;

interface Command {
  readonly name: string;
  readonly words: (verb: string) => readonly string[];
}

const DIRECT: Command = { name: "`qdfs`", words: (verb) => [BINARY, verb] };
const OVER_GRPC: Command = { name: "`qdfs` with `--grpc`", words: (verb) => [BINARY, verb, "--grpc"] };

export const grpc: Section<"rounds" | "seconds" | "mib"> = {
  summary: "the direct path beside gRPC",
  defaults: { rounds: 3, seconds: 1, mib: 512 },
  programs: [],
  measure: async (scratch, { rounds, seconds, mib }) => [
    await measureLoads(scratch, rounds, 1000 * seconds),
    await measureCommands(scratch, rounds, mib),
  ],
};

async function measureLoads({ setupOf, cleanup }: Scratch, rounds: number, durationMs: number): Promise<Block> {
  await using own = cleanup.use(new AsyncDisposableStack());
  const addresses = [(await startServers(setupOf("loads", BINARY, own))).address];
  const paths = { direct: await connect({ addresses, cacheDir: null }), gRPC: await connectFiles({ addresses }) };
  for (const files of Object.values(paths)) own.defer(() => files.close());
  await prepare(clientOf(paths.direct), LOADS);
  const figures = new Figures();
  for (const load of LOADS) {
    say(titleOf(load));
    for (let round = 0; round < rounds; round++) {
      for (const [name, files] of inTurns(Object.entries(paths), round)) {
        const { perSec } = await applyLoad(clientOf(files), load, durationMs);
        figures.note(titleOf(load), name, unitsOf(load, perSec));
      }
    }
  }
  return figures.table();
}

function clientOf(files: FileAccess): Client {
  return {
    put: (key, content) => files.put(`/${key}`, content),
    get: async (key) => {
      const { version, node, passingBody } = await files.get(`/${key}`);
      const bytes = new Uint8Array(version.sizeBytes);
      let filled = 0;
      for await (const piece of passingBody) {
        bytes.set(piece, filled);
        filled += piece.length;
      }
      return { version: version.version, node, bytes: bytes.subarray(0, filled) };
    },
  };
}

/** With one DataNode, the servers hide as little as possible of the difference between the clients. */
async function measureCommands({ setupOf, cleanup, data }: Scratch, rounds: number, mib: number): Promise<Block> {
  const commands = [DIRECT, OVER_GRPC, installPythonClient()];
  const servers = await startServers(setupOf("commands", BINARY, cleanup), 1);
  const env = { ...servers.env, PYTHONPATH: join(ROOT, "proto/qdfs/v1") };
  const [source, copy] = [join(data, "source"), join(data, "copy")];
  const figures = new Figures();
  const putAndGetBack = async ({ name, words }: Command, sizeMib: number): Promise<void> => {
    const [path, size] = [`/${crypto.randomUUID()}`, formatRoundSize(sizeMib * MIB)];
    say(`${size} with ${name}`);
    for (const [verb, names] of Object.entries({ put: [source, path], get: [path, copy] })) {
      await flushFileSystem(data);
      const { seconds, peakMib } = await timeCommand([...words(verb), ...names], env);
      if (sizeMib === mib) figures.note(`${verb} ${size}, MiB/s`, name, sizeMib / seconds);
      figures.note(`${verb} ${size}, peak memory, MiB`, name, peakMib);
    }
    run(["cmp", source, copy]);
    rmSync(copy);
  };
  appendRandom(source, mib);
  for (let round = 0; round < rounds; round++) for (const command of inTurns(commands, round)) await putAndGetBack(command, mib);
  appendRandom(source, (LARGE_FACTOR - 1) * mib);
  await putAndGetBack(OVER_GRPC, LARGE_FACTOR * mib);
  return figures.table();
}

function appendRandom(file: string, mib: number): void {
  for (let count = 0; count < mib; count++) appendFileSync(file, randomBytes(MIB));
}

function installPythonClient(): Command {
  const venv = join(ROOT, "build/stores/grpcio");
  const python = join(venv, "bin/python");
  if (Bun.which(python) === null) run(["python3", "-m", "venv", venv]);
  run([python, "-m", "pip", "install", `grpcio==${GRPCIO_VERSION}`, `grpcio-tools==${GRPCIO_VERSION}`]);
  return {
    name: `Python with grpcio ${GRPCIO_VERSION}`,
    words: (verb) => [python, join(import.meta.dir, "grpc-client.py"), verb],
  };
}

async function timeCommand(words: string[], env: Record<string, string>): Promise<{ seconds: number; peakMib: number }> {
  const startedMs = performance.now();
  const child = Bun.spawn(words, { env, stdio: ["ignore", "ignore", "pipe"] });
  endWithThisProcess(child);
  let peakMib = 0;
  // The peak that getrusage reports would include the memory of this process, from which the child was forked.
  const sampler = setInterval(() => {
    peakMib = Math.max(peakMib, peakMemoryMib(child.pid));
  }, SAMPLE_MS);
  const [exit, stderr] = await Promise.all([child.exited, child.stderr.text()]);
  clearInterval(sampler);
  if (exit !== 0) throw new Error(`${words.join(" ")} has failed: ${stderr}`);
  return { seconds: (performance.now() - startedMs) / 1000, peakMib };
}
