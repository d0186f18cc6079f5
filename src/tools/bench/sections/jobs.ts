import { randomBytes } from "node:crypto";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatCount, formatRoundSize } from "../../../core/base/units.ts";
import { MIB } from "../../../core/limits.ts";
import { runCommand } from "../../run-command.ts";
import { measureTime } from "../../show.ts";
import { Figures, inTurns } from "../figures.ts";
import { flushFileSystem } from "../machine.ts";
import { executableOf, MC, RCLONE, RESTIC } from "../programs.ts";
import { ACCESS } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import type { Program } from "../store.ts";
import { MINIO } from "../stores/minio.ts";
import { startBoth } from "../stores/single-servers.ts";

const CLIENTS: readonly Program[] = [
  { name: "aws", condaPackage: "awscli", versionArgs: ["--version"], versionPattern: /aws-cli\/(\S+)/ },
  MC,
  RCLONE,
  RESTIC,
];
const JOB_MS = 30 * 60_000;
const FILES_PER_FOLDER = 100;
const SETUP = "mc mb store/$FILES store/$VERSIONED; mc version enable store/$VERSIONED; restic -q init";

/** The titles and shell scripts of the jobs. Each job uses what the earlier ones have stored. */
function jobsOf(files: number, largeBytes: number): Readonly<Record<string, string>> {
  const [many, large] = [formatCount(files), formatRoundSize(largeBytes)];
  const copy = "aws --endpoint-url $ENDPOINT s3 cp --only-show-errors";
  return {
    [`\`rclone copy\` of ${many} files`]: "rclone -q copy --transfers 16 tree store:$FILES/tree",
    [`\`rclone sync\` of ${many} unchanged files`]: "rclone -q sync tree store:$FILES/tree",
    [`\`mc ls -r\` of ${many} objects`]: `test $(mc ls -r store/$FILES | wc -l) = ${files}`,
    [`\`mc mirror\` of ${many} objects into a versioned bucket`]: "mc -q mirror store/$FILES/tree store/$VERSIONED",
    [`\`mc ls -r --versions\` of ${many} objects`]: `test $(mc ls -r --versions store/$VERSIONED | wc -l) = ${files}`,
    [`\`mc rm -r\` of ${many} objects`]: "mc rm -r --force store/$FILES/tree",
    [`upload of ${large} with \`aws s3 cp\``]: `${copy} large s3://$FILES/large`,
    [`download of ${large} with \`aws s3 cp\``]: `${copy} s3://$FILES/large -`,
    [`copy of ${large} within the store with \`aws s3 cp\``]: `${copy} s3://$FILES/large s3://$FILES/copy`,
    "`restic backup` of all these files": "restic -q backup tree large",
    "`restic check --read-data`": "restic -q check --read-data",
  };
}

export const jobs: Section<"rounds" | "objects"> = {
  summary: "whole jobs of aws, mc, rclone and restic beside MinIO",
  defaults: { rounds: 3, objects: 5_000 },
  programs: [MINIO, ...CLIENTS],
  async measure(scratch, { rounds, objects, quick }) {
    const [home, largeBytes] = [join(scratch.data, "client"), (quick ? 16 : 256) * MIB];
    await prepareHome(home, objects, largeBytes);
    const servers = await startBoth(scratch);
    const figures = new Figures();
    for (let round = 0; round < rounds; round++) {
      for (const { name, client } of inTurns(servers, round)) {
        say(`round ${round + 1} of ${rounds} with ${name}`);
        const env = variablesOf(home, client.address, round);
        await shell(SETUP, env);
        for (const [title, script] of Object.entries(jobsOf(objects, largeBytes))) {
          await flushFileSystem(home);
          figures.note(`${title}, seconds`, name, (await measureTime(() => shell(script, env))).tookMs / 1000);
        }
      }
    }
    return [figures.comparison("times")];
  },
};

async function prepareHome(home: string, files: number, largeBytes: number): Promise<void> {
  mkdirSync(join(home, "bin"), { recursive: true });
  for (const program of CLIENTS) symlinkSync(await executableOf(program, say), join(home, "bin", program.name));
  writeFileSync(join(home, "large"), randomBytes(largeBytes));
  for (let index = 0; index < files; index++) {
    const folder = join(home, "tree", String(Math.floor(index / FILES_PER_FOLDER)));
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, String(index)), randomBytes(128 << (index % 11))); // up to 128 KiB
  }
}

/** The clients get no settings of the user, so they can only reach this server. Each round has its own buckets. */
export function variablesOf(home: string, address: string, round: number): Readonly<Record<string, string>> {
  const { accessKey, secretKey, region } = ACCESS;
  const endpoint = `http://${address}`;
  return {
    PATH: `${join(home, "bin")}:${process.env.PATH}`,
    HOME: home,
    ENDPOINT: endpoint,
    FILES: `files-${round}`,
    VERSIONED: `versioned-${round}`,
    AWS_ACCESS_KEY_ID: accessKey,
    AWS_SECRET_ACCESS_KEY: secretKey,
    AWS_DEFAULT_REGION: region,
    AWS_EC2_METADATA_DISABLED: "true",
    MC_HOST_store: `http://${accessKey}:${secretKey}@${address}`,
    RCLONE_CONFIG_STORE_TYPE: "s3",
    RCLONE_CONFIG_STORE_PROVIDER: "Minio",
    RCLONE_CONFIG_STORE_ENDPOINT: endpoint,
    RCLONE_CONFIG_STORE_ACCESS_KEY_ID: accessKey,
    RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY: secretKey,
    RESTIC_REPOSITORY: `s3:${endpoint}/restic-${round}`,
    RESTIC_PASSWORD: "benchmark",
  };
}

export async function shell(script: string, env: Readonly<Record<string, string>>): Promise<void> {
  const { exit, stderr } = await runCommand("sh", ["-ec", `cd; exec > /dev/null; ${script}`], { env, timeoutMs: JOB_MS });
  if (exit !== 0) throw new Error(`\`${script}\` has failed: ${stderr.slice(-600)}`);
}
