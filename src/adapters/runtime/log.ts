/** The log of a process, as lines (base/log-line.ts). */
import { type LogFormat, type LogLevel, logLine } from "../../core/base/log-line.ts";
import type { Log } from "../../core/ports.ts";

const RANK = { quiet: 0, warn: 1, info: 2, debug: 3 } as const satisfies Record<LogLevel, number>;

/** A log that passes lines at or above `level` to `write`. If a line cannot be written, it is lost without an error. */
export function lineLog(level: LogLevel, wallMs: () => number, write: (line: string) => void, format: LogFormat = "text"): Log {
  const at =
    (rank: LogLevel): Log["info"] =>
    (message, fields) => {
      if (RANK[rank] > RANK[level]) return;
      try {
        write(logLine(format, wallMs(), rank, message, fields));
      } catch {
        // stderr may be closed
      }
    };
  return { debug: at("debug"), info: at("info"), warn: at("warn") };
}
