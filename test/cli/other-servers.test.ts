import { expect, test } from "bun:test";
import { isStore } from "../../src/cli/serve/other-servers.ts";
import { testMap, testNode } from "../client/fakes.ts";

test("a trial recognizes `qdfs up` of 0.5.0, which does not report how it was started", () => {
  const at = (grpc: string) => testMap({ nodes: [{ ...testNode(1), grpc }] });
  expect(isStore({ version: "0.5.0", map: at("127.0.0.1:7101") })).toBeTrue();
  expect(isStore({ version: "0.5.0", map: at("127.0.0.1:5001") })).toBeFalse();
  expect(isStore({ version: "0.6.0", map: at("127.0.0.1:7101") })).toBeFalse();
});
