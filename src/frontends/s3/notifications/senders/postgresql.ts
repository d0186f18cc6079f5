/** Writes each notification to a table of PostgreSQL: one row for each object, or one for each event. */

import { formatAddress } from "../../../../core/base/units.ts";
import { batched } from "./batches.ts";
import { clientFor, connectionOf, type PostgresConnection } from "./postgresql-connection.ts";
import type { Message, Refusal, TargetKind } from "./sender.ts";

export interface PostgresSettings {
  readonly connection: PostgresConnection;
  /** A valid name in SQL. */
  readonly table: string;
  readonly format: "namespace" | "access";
}

interface Format {
  readonly columns: string;
  /** Its one parameter is the JSON of `rowsOf`, so no name of an object becomes part of a statement. */
  statement(table: string): string;
  rowsOf(messages: readonly Message[]): readonly object[];
}

const FORMATS: Readonly<Record<PostgresSettings["format"], Format>> = {
  access: {
    columns: "event_time timestamptz NOT NULL, event_data jsonb",
    statement: (table) => `INSERT INTO ${table} (event_time, event_data)
      SELECT * FROM jsonb_to_recordset($1::text::jsonb) AS given (event_time timestamptz, event_data jsonb)`,
    rowsOf: (messages) => messages.map(({ record }) => ({ event_time: record.eventTime, event_data: { Records: [record] } })),
  },
  namespace: {
    columns: "key varchar PRIMARY KEY, value jsonb",
    statement: (table) => `WITH
      qdfs_changes AS (SELECT * FROM jsonb_to_recordset($1::text::jsonb) AS given (key text, value jsonb)),
      qdfs_removed AS (DELETE FROM ${table} WHERE key = ANY (ARRAY(SELECT key FROM qdfs_changes WHERE value IS NULL)))
      INSERT INTO ${table} (key, value) SELECT * FROM qdfs_changes WHERE value IS NOT NULL
      ON CONFLICT (key) DO UPDATE SET value = excluded.value`,
    // A statement may change a row only once, so the last event of each object counts.
    rowsOf: (messages) =>
      [...new Map(messages.map((message) => [message.key, message])).values()].map(({ key, eventName, record }) => ({
        key,
        value: eventName === "s3:ObjectRemoved:Delete" ? undefined : { Records: [record] },
      })),
  },
};

const IDENTIFIER = String.raw`(?:[\p{L}_][\p{L}\p{N}_$]*|"(?:[^"\p{Cc}]|"")+")`;
const TABLE = new RegExp(String.raw`^(?:${IDENTIFIER}\.)?${IDENTIFIER}$`, "u");
/**
 * A commit must be on disk. The timeout ends a statement that waits for a lock, which the server would keep after we have left.
 */
const TRANSACTION_SETTINGS = `SELECT set_config('statement_timeout', $1::text, true),
  CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END`;
/** These classes of SQLSTATE concern one row: its data, a constraint, a limit such as that of an index, or a trigger's error. */
const ABOUT_A_ROW = /^(22|23|54|P\d)/;

export const POSTGRESQL: TargetKind<PostgresSettings> = {
  name: "postgresql",
  minioName: "POSTGRES",
  schemes: ["postgres", "postgresql"],
  ignored: ["MAX_OPEN_CONNECTIONS"],
  refused: Object.fromEntries(
    ["HOST", "PORT", "USERNAME", "PASSWORD", "DATABASE"].map((setting) => [setting, "it belongs in the connection string"]),
  ),
  secrets: ["CONNECTION_STRING", "PASSWORD"],
  inFlightMax: 256,

  fromUrl: ({ href }, secret) => ({
    CONNECTION_STRING: `${href}?${new URLSearchParams({ password: secret })}`,
    SSLMODE: "verify-full",
  }),

  settingsOf(reader) {
    const table = reader.required("TABLE");
    if (!TABLE.test(table)) reader.refuse("TABLE", 'must be a name such as events, store.events or "My events"');
    return { connection: connectionOf(reader), table, format: reader.oneOf("FORMAT", ["namespace", "access"]) };
  },

  describe: ({ table, connection: { host, port } }) => `the PostgreSQL table ${table} at ${formatAddress(host, port)}`,

  async open({ connection, table, format }, context) {
    const { columns, statement, rowsOf } = FORMATS[format];
    const sql = clientFor(connection, context);
    const close = (): Promise<void> => sql.close({ timeout: 0 });
    context.signal.addEventListener("abort", () => void close().catch(context.lost));
    try {
      // CREATE TABLE IF NOT EXISTS needs the right to create tables, even if the table exists.
      const missing = await sql.unsafe("SELECT 1 WHERE to_regclass($1::text) IS NULL", [table]);
      if (missing.length > 0) await sql.unsafe(`CREATE TABLE IF NOT EXISTS ${table} (${columns})`);
    } catch (error) {
      await close();
      throw error;
    }
    const write = async (messages: readonly Message[]): Promise<readonly (Refusal | undefined)[]> => {
      try {
        // Without an explicit transaction, a delayed statement of a dropped connection could still overwrite a newer row.
        await sql.begin(async (transaction) => {
          await transaction.unsafe(TRANSACTION_SETTINGS, [String(Math.ceil(context.timeoutMs))]);
          await transaction.unsafe(statement(table), [forJsonb(rowsOf(messages))]);
        });
        return [];
      } catch (error) {
        if (!(error instanceof Bun.SQL.PostgresError && ABOUT_A_ROW.test(error.errno ?? ""))) throw error;
        if (messages.length === 1) return [{ reason: error.message }];
        const outcomes: (Refusal | undefined)[] = [];
        for (const message of messages) outcomes.push((await write([message]))[0]);
        return outcomes;
      }
    };
    return { send: batched(write), close };
  },
};

/** The type jsonb can store neither NUL nor half of a surrogate pair, so they become the replacement character. */
function forJsonb(value: unknown): string {
  return JSON.stringify(value).replace(/\\(?:(u0000|ud[89a-f]..)|.)/g, (whole, unstorable) => (unstorable ? "\ufffd" : whole));
}
