import { expect, spyOn, test } from "bun:test";
import { Client } from "../../src/client/library-client.ts";
import { testCluster } from "./fakes.ts";

test("the library warns once about an unknown option, and still makes the call", async () => {
  using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
  const inner = await testCluster().client();
  using put = spyOn(inner, "put").mockResolvedValue({ version: 1 } as never);
  const client = new Client(inner, { add: async (accessKey: string) => ({ accessKey }) } as never);
  await client.put("/a", "", { ifAbsent: true, metadata: { any: "name" }, unset: undefined } as never);
  expect(warn).not.toHaveBeenCalled();
  for (const path of ["/a", "/b"]) await client.put(path, "", { ifNotExists: true } as never);
  expect(put).toHaveBeenCalledTimes(3);
  expect((await client.users.add("anna", { policy: "readonly" } as never)).accessKey).toBe("anna");
  expect(warn.mock.calls.map(([message]) => message)).toEqual([
    expect.stringMatching(/put has no option "ifNotExists".*ifAbsent/),
    expect.stringMatching(/users.add has no option "policy".*policies/),
  ]);
});
