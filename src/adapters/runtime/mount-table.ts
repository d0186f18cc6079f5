/** Reads the kernel's mount table, which does not access the mounted file systems. */
import { readFileSync } from "node:fs";

export interface MountEntry {
  readonly id: number;
  /** The device number, such as `0:52`. Bind mounts of one file system share it. */
  readonly device: string;
  readonly point: string;
  readonly type: string;
  readonly source: string;
  /** The options of the mount, followed by those of its file system. */
  readonly options: readonly string[];
}

/** Parses /proc/PID/mountinfo. */
export function parseMountTable(text: string): readonly MountEntry[] {
  const unescaped = (field: string) =>
    field.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));
  return text.split("\n").flatMap((line) => {
    const fields = line.split(" ").map(unescaped);
    const [id, , device = "", , point, ofMount = ""] = fields;
    const [type = "", source = "", ofSystem = ""] = fields.slice(fields.indexOf("-", 6) + 1);
    const options = [...new Set(`${ofMount},${ofSystem}`.split(","))].filter((option) => option !== "");
    return point === undefined ? [] : { id: Number(id), device, point, type, source, options };
  });
}

/** The uppermost mount at a path without links. */
export function mountAt(point: string): MountEntry | undefined {
  return parseMountTable(readFileSync("/proc/self/mountinfo", "utf8")).findLast((entry) => entry.point === point);
}
