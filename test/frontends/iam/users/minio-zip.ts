/** Writes the file of `mc admin cluster iam export`. */
import { crc32, deflateRawSync } from "node:zlib";

export function zip(files: Record<string, unknown>): Buffer {
  const [parts, directory] = [[], []];
  for (const [file, value] of Object.entries(files)) {
    const [name, content] = [Buffer.from(`iam-assets/${file}.json`), Buffer.from(JSON.stringify(value))];
    const [packed, entry] = [deflateRawSync(content), Buffer.alloc(46)];
    const fields = { 0: 0x02014b50, 10: 8, 16: crc32(content), 20: packed.length, 24: content.length, 28: name.length };
    for (const [at, field] of Object.entries({ ...fields, 42: Buffer.concat(parts).length })) entry.writeUInt32LE(field, +at);
    parts.push(Buffer.from("PK\x03\x04".padEnd(30, "\0")), packed);
    directory.push(entry, name);
  }
  const end = Buffer.from("PK\x05\x06".padEnd(22, "\0"));
  end.writeUInt16LE(directory.length / 2, 10);
  end.writeUInt32LE(Buffer.concat(parts).length, 16);
  return Buffer.concat([...parts, ...directory, end]);
}
