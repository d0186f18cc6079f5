import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { missingMount, noteMount } from "../../../src/host/local/expected-mounts.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDirectory = temporaryDirs();

function machine() {
  const top = realpathSync(newDirectory());
  const sources = {
    mounts: join(top, "mounts"),
    fstab: join(top, "fstab"),
    units: join(top, "units"),
    notes: join(top, "notes"),
  };
  const write = (file: string, lines: string[]) => writeFileSync(file, ["root / ext4", ...lines].join("\n").replaceAll("~", top));
  const mount = (...lines: string[]) => write(sources.mounts, lines);
  mount();
  const missing = (name: string) => missingMount(join(top, name), sources)?.replaceAll(top, "~");
  return { top, sources, mount, missing, fstab: (...lines: string[]) => write(sources.fstab, lines) };
}

test("a directory at or below a mount point of fstab needs that disk, and no other directory does", () => {
  const { fstab, mount, missing } = machine();
  fstab("UUID=1\t~/disk1/  xfs nofail 0 0", "#UUID=2 ~/old xfs", "LABEL=x ~/my\\040disk ext4", "/swap none swap");
  expect(missing("disk1/qdfs")).toBe("no disk is mounted at ~/disk1, although ~/fstab lists one");
  expect(["disk1", "my disk", "disk10", "old", "."].filter(missing)).toEqual(["disk1", "my disk"]);
  mount("systemd-1 ~/disk1 autofs", "sdb ~/my\\040disk ext4", "sdc ~/disk1/inner xfs");
  expect(["disk1", "my disk", "disk1/inner/qdfs"].filter(missing)).toEqual(["disk1"]);
});

test("symbolic links are followed, also if their target is on the missing disk", () => {
  const { top, fstab, mount, missing } = machine();
  for (const [name, target] of Object.entries({ data: "disk/qdfs", alias: "real", loop: "loop" }))
    symlinkSync(target, join(top, name));
  fstab("sdb ~/disk xfs", "sdc ~/alias xfs");
  mount("sda ~ xfs");
  expect(["data", "alias/qdfs", "loop"].filter(missing)).toEqual(["data", "alias/qdfs"]);
  mount("sdb ~/disk xfs", "sdc ~/real xfs");
  expect(["data", "alias/qdfs"].filter(missing)).toEqual([]);
});

test("an enabled mount unit counts like fstab", () => {
  const { top, sources, missing } = machine();
  mkdirSync(join(sources.units, "local-fs.target.wants"), { recursive: true });
  writeFileSync(join(sources.units, "disk.mount"), `[Mount]\nWhere=${top}/disk\n`);
  expect(missing("disk")).toBeUndefined();
  symlinkSync("../disk.mount", join(sources.units, "local-fs.target.wants/disk.mount"));
  expect(missing("disk")).toContain("disk.mount lists one");
});

test("a disk that was used before is expected until its note is deleted", () => {
  const { top, sources, mount, missing } = machine();
  mount("tank ~/pool zfs");
  for (const name of ["pool/qdfs", "plain"]) noteMount(join(top, name), sources);
  expect(missing("pool/qdfs")).toBeUndefined();
  mount();
  expect(["pool/qdfs", "pool/other", "plain"].filter(missing)).toEqual(["pool/qdfs"]);
  const [note] = readdirSync(sources.notes);
  expect(missing("pool/qdfs")).toContain(`delete ~/notes/${note}`);
  rmSync(join(sources.notes, note));
  expect(missing("pool/qdfs")).toBeUndefined();
});
