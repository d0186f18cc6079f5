/** PostgreSQL with a password. The target appends to a table. */
import { chownSync, copyFileSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SQL } from "bun";
import { freePort } from "../free-port.ts";
import { run } from "../run-command.ts";
import { BROKER_PASSWORD, type Broker, type BrokerKind, type Certificate, type EventRecord } from "./broker.ts";
import { fromDebian, ServerProcess } from "./server-process.ts";

const VERSIONS = "/usr/lib/postgresql";
const NOBODY = 65_534;
const IS_ROOT = process.getuid?.() === 0;
/** PostgreSQL refuses to run as root. */
const AS_NOBODY = `setpriv --reuid=${NOBODY} --regid=${NOBODY} --clear-groups`;

export interface PostgresBroker extends Broker {
  readonly port: number;
  ask(query: string): Promise<Record<string, unknown>[]>;
}

function programsDirectory(): string | undefined {
  const versions = existsSync(VERSIONS) ? readdirSync(VERSIONS) : [];
  return versions.map((version) => join(VERSIONS, version, "bin")).findLast((bin) => existsSync(join(bin, "postgres")));
}

export async function startPostgres(directory: string, certificate?: Certificate): Promise<PostgresBroker> {
  const port = await freePort();
  const program = (name: string): string[] => [...(IS_ROOT ? AS_NOBODY.split(" ") : []), `${programsDirectory()}/${name}`];
  // The user nobody may be unable to reach `directory`, so the data has a temporary directory of its own.
  const home = mkdtempSync(join(tmpdir(), "qdfs-postgres-"));
  const data = join(home, "data");
  const give = (path: string): void => void (IS_ROOT && chownSync(path, NOBODY, NOBODY));
  give(home);
  writeFileSync(join(home, "password"), BROKER_PASSWORD, { mode: 0o644 });
  run([...program("initdb"), ..."-N -A scram-sha-256 -U store -E UTF8 --no-locale --pwfile password".split(" "), data], home);
  if (certificate !== undefined) {
    copyFileSync(certificate.certFile, join(data, "server.crt"));
    copyFileSync(certificate.keyFile, join(data, "server.key"));
    give(join(data, "server.key"));
  }
  const account = { username: "store", password: BROKER_PASSWORD, database: "postgres" };
  const sql = new SQL(`postgres://127.0.0.1:${port}?sslmode=disable`, { ...account, max: 1 });
  // A serial column gives the rows an order. The other two are those that MinIO creates.
  const table = "CREATE TABLE IF NOT EXISTS events (event_time timestamptz NOT NULL, event_data jsonb, id bigserial PRIMARY KEY)";
  const server = new ServerProcess({
    command: [
      ...program("postgres"),
      "-D",
      data,
      "-h",
      "127.0.0.1",
      "-p",
      String(port),
      "-k",
      "",
      ...(certificate ? ["-l"] : []),
    ],
    directory,
    stopSignal: "SIGINT",
    connect: async () => await sql.unsafe(table),
  });
  await server.start();
  const login = `user=store password='${BROKER_PASSWORD}' dbname=postgres sslmode=${certificate ? "verify-full" : "disable"}`;
  return {
    settings: { CONNECTION_STRING: `host=127.0.0.1 port=${port} ${login}`, TABLE: "events", FORMAT: "access" },
    port,
    ask: async (query) => [...(await sql.unsafe(query))],
    async take() {
      const taken = "WITH taken AS (DELETE FROM events RETURNING *) SELECT event_data::text AS message FROM taken ORDER BY id";
      return [...(await sql.unsafe<{ message: string }[]>(taken))].map(({ message }) => message);
    },
    stop: () => server.stop(),
    resume: () => server.start(),
    async [Symbol.asyncDispose]() {
      await sql.close();
      await server.stop();
      rmSync(home, { recursive: true, force: true });
    },
  };
}

export const POSTGRESQL: BrokerKind = {
  title: "PostgreSQL",
  arnKind: "postgresql",
  variableKind: "POSTGRES",
  ...fromDebian("postgresql", () => programsDirectory() !== undefined),
  start: startPostgres,
  recordOf(message): EventRecord {
    const { Records, ...rest } = JSON.parse(message);
    if (Records.length !== 1 || Object.keys(rest).length > 0) throw new Error(`not MinIO's format: ${message}`);
    return Records[0];
  },
};
