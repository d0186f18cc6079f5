/** What a flush does with the answers of macOS. The call of its C library is replaced, so that this runs on every system. */
import { expect, spyOn, test } from "bun:test";
import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { flushFile, flushFileNow } from "../../../src/adapters/runtime/flush.ts";
import * as libc from "../../../src/adapters/runtime/libc.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();

test("on macOS, each flush ends with F_FULLFSYNC, and fails with it unless the file system lacks it", async () => {
  const { platform } = process;
  const file = openSync(join(temporary(), "file"), "w");
  const flushed: number[] = [];
  let errno = 0;
  using _ = spyOn(libc, "loadFullFsync").mockReturnValue((descriptor) => {
    flushed.push(descriptor);
    return errno;
  });
  Object.defineProperty(process, "platform", { value: "darwin" });
  try {
    await flushFile(file, "data");
    errno = constants.errno.ENOTSUP;
    flushFileNow(file);
    expect(flushed).toEqual([file, file]);
    errno = constants.errno.EIO;
    await expect(flushFile(file)).rejects.toMatchObject({ code: "EIO", syscall: "fsync" });
  } finally {
    Object.defineProperty(process, "platform", { value: platform });
    closeSync(file);
  }
});
