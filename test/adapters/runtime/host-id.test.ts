import { describe, expect, test } from "bun:test";
import { hostIdOf, ownHostId } from "../../../src/adapters/runtime/host-id.ts";

const MACHINE = "0123456789abcdef0123456789abcdef";

describe("a host's id", () => {
  test("is the same for all processes of a machine, and begins with its name", () => {
    expect(hostIdOf("store1.example", MACHINE)).toBe(hostIdOf("store1.example", MACHINE));
    expect(hostIdOf("store1.example", MACHINE)).toMatch(/^store1-[0-9a-f]{12}$/);
    expect(ownHostId()).toBe(ownHostId());
  });

  test("differs for machines that were cloned from one image, and for machines of the same name", () => {
    const ids = [hostIdOf("a", MACHINE), hostIdOf("b", MACHINE), hostIdOf("a", MACHINE.replace("0", "1")), hostIdOf("a", "")];
    expect(new Set(ids).size).toBe(4);
  });

  test("is empty if the machine cannot be told from others", () => {
    for (const name of ["", "localhost", "localhost.localdomain", "(none)"]) expect(hostIdOf(name, "")).toBe("");
    expect(hostIdOf("localhost", MACHINE)).not.toBe("");
  });

  test("hides the machine id, and is short even if the name is long", () => {
    expect(hostIdOf("x".repeat(200), MACHINE).length).toBeLessThan(64);
    expect(hostIdOf("a", MACHINE)).not.toContain(MACHINE.slice(0, 8));
    expect(hostIdOf("-\u001b[2J", MACHINE)).toMatch(/^[\w-]+$/);
  });
});
