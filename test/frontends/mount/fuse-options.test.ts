import { expect, test } from "bun:test";
import { mkdirSync, realpathSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { flagsOfOptions, helperCommandLine, withoutOptions } from "../../../src/cli/mount/fstab.ts";
import { pathOutside } from "../../../src/cli/mount/mount-point.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporaryDir = temporaryDirs();

test.each([
  ["defaults,_netdev,nofail,x-systemd.automount,X-mount.mkdir,comment=a,noatime,,", []],
  ["ro,allow_other,cache_size=10GiB,spool-size=1G", ["--read-only", "--allow-other", "--cache-size=10GiB", "--spool-size=1G"]],
  ["ro,noexec,suid,rw,exec,nosuid", []],
  ['supernode="10.0.0.1:7000,10.0.0.2:7000",at=2h ago', ["--supernode=10.0.0.1:7000,10.0.0.2:7000", "--at=2h ago"]],
])("the options %s become flags", (options, flags) => {
  expect(flagsOfOptions(options)).toEqual(flags);
});

test.each([
  ["alow_other", 'a mount has no option "alow_other". Did you mean allow_other?'],
  ["sync", 'a mount has no option "sync"'],
  ["uid", "the option uid needs a value"],
  ["ro=0", "the option ro takes no value"],
  ["remount,ro", "a mount cannot be changed"],
  [`supernode=qdfs1-${"a".repeat(60)}@10.0.0.1:7000`, "a token must not be among the options"],
])("the option %s is refused", (options, why) => {
  expect(() => flagsOfOptions(options)).toThrow(why);
});

test("-o may be repeated, and is a path after --", () => {
  const words = ["-o=ro,uid=5", "--json", "--options=rw", "--", "/a", "-o=b"];
  expect(withoutOptions(words)).toEqual(["--uid=5", "--json", "--", "/a", "-o=b"]);
});

test("the helper of mount(8) mounts in the background, under the name that fstab has", () => {
  const line = (flags) => helperCommandLine(["home:/a/", "/mnt/a", ...flags])?.join(" ");
  expect(line(["-n", "-o", "rw,_netdev,allow_other", "-t", "fuse.qdfs"])).toBe(
    "mount --background --quiet --fsname=home:/a/ --allow-other -- home:/a/ /mnt/a",
  );
  expect(line(["-sv", "-oro,unknown"])).toBe("mount --background --verbose --fsname=home:/a/ --read-only -- home:/a/ /mnt/a");
  expect(line(["-f"])).toBeUndefined();
  expect(() => line(["-N", "5"])).toThrow('mount.qdfs does not take "-N"');
});

test.if(process.platform === "linux")("a path below the mount point is found, also through a link and before it exists", () => {
  const top = realpathSync(temporaryDir());
  const point = join(top, "point");
  mkdirSync(point);
  symlinkSync(point, join(top, "link"));
  for (const path of ["point", "point/a/b", "link/a/b"]) expect(pathOutside(point, join(top, path))).toBeUndefined();
  expect(pathOutside("/", top)).toBeUndefined();
  expect(pathOutside(point, join(top, "point2/a"))).toBe(join(top, "point2/a"));
});
