/** The sender for PostgreSQL, with the real server. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { POSTGRESQL } from "../../../../src/frontends/s3/notifications/senders/postgresql.ts";
import { BROKER_PASSWORD, type Certificate } from "../../../../src/tools/brokers/broker.ts";
import { POSTGRESQL as BROKER, type PostgresBroker, startPostgres } from "../../../../src/tools/brokers/postgresql.ts";
import { makeCertificate } from "../../../../src/tools/brokers/server-process.ts";
import { freePort } from "../../../../src/tools/free-port.ts";
import { hasBroker } from "../../../support/brokers.ts";
import { until } from "../../../support/patience.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { messageOf, open, outcomeOf, outcomeWith } from "./direct.ts";

const newDir = temporaryDirs();

describe.if(hasBroker(BROKER))("PostgreSQL", () => {
  let broker: PostgresBroker;
  let certificate: Certificate;
  /** Of two equal parameters, the later one counts. */
  const settings = (TABLE: string, more = "", FORMAT = "") => ({
    CONNECTION_STRING: `${broker.settings.CONNECTION_STRING} sslmode=disable ${more}`,
    TABLE,
    FORMAT,
  });
  const column = async (query: string) => (await broker.ask(query)).map((row) => Object.values(row)[0]);

  beforeAll(async () => {
    await BROKER.install();
    certificate = makeCertificate(newDir());
    broker = await startPostgres(newDir(), certificate);
  });
  afterAll(() => broker?.[Symbol.asyncDispose]());

  test("a new table has the last event of each object, whose name stays text", async () => {
    await using sender = await open(POSTGRESQL, settings("Objects"));
    const odd = messageOf(`b/'); DROP TABLE objects; -- $1 "\\u0000 ü`, undefined, { note: "a\0b\ud800c\\u0000😀" });
    const marker = messageOf("b/marked", "s3:ObjectRemoved:DeleteMarkerCreated");
    await Promise.all([messageOf("b/gone"), odd, odd, messageOf("b/marked")].map(sender.send));
    await Promise.all([odd, marker, messageOf("b/gone", "s3:ObjectRemoved:Delete")].map(sender.send));
    expect(await broker.ask("SELECT * FROM objects ORDER BY key")).toEqual([
      { key: odd.key, value: { Records: [{ ...odd.record, note: "a\ufffdb\ufffdc\\u0000😀" }] } },
      { key: marker.key, value: { Records: [marker.record] } },
    ]);
  });

  test("a new table with a quoted name has a row for each event", async () => {
    const message = messageOf("b/k");
    expect(await outcomeOf(POSTGRESQL, settings('public."My log"', "", "access"), message)).toBe("accepted");
    const row = { event_time: new Date(message.record.eventTime), event_data: { Records: [message.record] } };
    expect(await broker.ask('SELECT * FROM "My log"')).toEqual([row]);
  });

  test("a row that does not fit is refused alone, but a missing right is a failure", async () => {
    await broker.ask("CREATE TABLE short (key varchar(9) PRIMARY KEY, value jsonb); CREATE USER weak PASSWORD 'own'");
    const asWeak = settings("short", "user=weak password=own");
    expect(await outcomeOf(POSTGRESQL, asWeak)).toMatch(/^failed: .*permission denied for table/);
    await broker.ask("GRANT ALL ON short TO weak");
    await using sender = await open(POSTGRESQL, asWeak);
    const outcomes = await Promise.all(["b/1", "b/2", "b/much-too-long", "b/3"].map((key) => sender.send(messageOf(key))));
    expect(outcomes).toEqual([undefined, undefined, { reason: expect.stringContaining("too long") }, undefined]);
    expect(await column("SELECT key FROM short ORDER BY key")).toEqual(["b/1", "b/2", "b/3"]);
  });

  test("a commit waits for the disk, even if the session's default does not", async () => {
    await broker.ask(
      "CREATE TABLE noted (key text PRIMARY KEY, value jsonb, mode text DEFAULT current_setting('synchronous_commit'))",
    );
    expect(await outcomeOf(POSTGRESQL, settings("noted", "synchronous_commit=off"))).toBe("accepted");
    expect(await column("SELECT mode FROM noted")).toEqual(["on"]);
  });

  test("a row that waits for a lock is never written after its sender was closed", async () => {
    const sender = await open(POSTGRESQL, settings("locked", "application_name=late"));
    await broker.ask("BEGIN; LOCK locked");
    const sent = sender.send(messageOf("b/k")).catch(() => "failed");
    await until(async () => (await column("SELECT 1 FROM pg_locks WHERE NOT granted")).length > 0);
    await sender[Symbol.asyncDispose]();
    expect(await sent).toBe("failed");
    await broker.ask("COMMIT");
    await until(async () => (await column("SELECT 1 FROM pg_stat_activity WHERE application_name = 'late'")).length === 0);
    expect(await column("SELECT key FROM locked")).toEqual([]);
  });

  test("each sslmode verifies as much as it says", async () => {
    const [own, other] = [certificate, makeCertificate(newDir())].map(({ certFile }) => `sslrootcert=${certFile}`);
    await broker.ask(`CREATE FUNCTION uses_tls() RETURNS boolean RETURN (SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid());
      CREATE TABLE secure (key text PRIMARY KEY, value jsonb CHECK (uses_tls()))`);
    const outcome = (more: string) => outcomeOf(POSTGRESQL, settings("secure", more));
    expect(await outcome("")).toContain("violates check constraint");
    for (const more of ["sslmode=''", "sslmode=prefer", `sslmode=verify-full ${own}`, `sslmode=verify-ca host=localhost ${own}`])
      expect(await outcome(more), more).toBe("accepted");
    for (const more of ["sslmode=verify-full", `sslmode=require ${other}`, `sslmode=verify-full host=localhost ${own}`])
      expect(await outcome(more), more).toMatch(/^failed: .*cert/i);
  });

  test("a client's certificate signs in", async () => {
    const [rules] = await column("SHOW hba_file");
    writeFileSync(String(rules), `hostssl all broker 127.0.0.1/32 cert\n${readFileSync(String(rules), "utf8")}`);
    await broker.ask("ALTER SYSTEM SET ssl_ca_file = 'server.crt'");
    await broker.ask("CREATE USER broker SUPERUSER");
    await broker.stop();
    await broker.resume();
    const login = "user=broker password='' sslmode=require";
    const files = `sslcert=${certificate.certFile} sslkey=${certificate.keyFile}`;
    expect(await outcomeOf(POSTGRESQL, settings("signed", `${login} ${files}`))).toBe("accepted");
    expect(await outcomeOf(POSTGRESQL, settings("signed", login))).toMatch(/^failed: .*certificate/);
  });

  test("no setting comes from the environment", async () => {
    const port = String(await freePort());
    const url = `postgres://store:${encodeURIComponent(BROKER_PASSWORD)}@127.0.0.1:${port}/other?sslmode=verify-full`;
    const variables = {
      ...{ DATABASE_URL: url, TLS_DATABASE_URL: url, POSTGRES_URL: url, PGHOST: "/nowhere", PGPORT: port, PGUSER: "other" },
      ...{ PGPASSWORD: BROKER_PASSWORD, PGDATABASE: "other", PGSSLMODE: "verify-full", PGCHANNELBINDING: "require" },
      PGOPTIONS: "-c default_transaction_read_only=on",
    };
    expect(await outcomeWith(variables, "postgresql", settings("ambient"))).toBe("accepted");
    expect(await outcomeWith(variables, "postgresql", settings("ambient", "password=''"))).toMatch(/^failed: .*password/);
  });
});
