import { expect, spyOn, test } from "bun:test";
import { loadLibc, tryLoadLibc } from "../../../src/adapters/runtime/libc.ts";

const onLinux = test.if(process.platform === "linux");

onLinux("only the calls that were asked for are bound, and they work", () => {
  const libc = loadLibc(["getpagesize"]);
  expect(Object.keys(libc)).toEqual(["getpagesize"]);
  expect([4096, 16_384, 65_536]).toContain(libc.getpagesize());
});

onLinux("a call that the C library lacks does not disable the others", () => {
  const ffi = require("bun:ffi");
  const { dlopen } = ffi;
  const olderLibc = spyOn(ffi, "dlopen").mockImplementation(
    (name: string, { memfd_create, ...others }: Record<string, unknown>) =>
      dlopen(name, memfd_create === undefined ? others : { ...others, no_such_call: memfd_create }),
  );
  try {
    expect(() => loadLibc(["memfd_create"])).toThrow("no_such_call");
    expect(tryLoadLibc(["memfd_create"])).toBeUndefined();
    expect(tryLoadLibc(["getpagesize"])?.getpagesize()).toBeGreaterThan(0);
  } finally {
    olderLibc.mockRestore();
  }
});
