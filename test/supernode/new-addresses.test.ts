import { expect, test } from "bun:test";
import { withMembers } from "../../src/core/cluster/map/supernodes.ts";
import { NewAddresses } from "../../src/supernode/voting/new-addresses.ts";
import { testMap } from "../client/fakes.ts";

const mapWith = (...addresses) =>
  withMembers(
    testMap(),
    addresses.map((address, at) => ({ number: at + 1, address })),
  );

test("a moved SuperNode is dialled at its new address until the map has that, and its old address is then free", () => {
  const before = mapWith("a:1", "b:1");
  const addresses = new NewAddresses([["a:1", "x:1"]], before);
  const dialer = addresses.dialer({ connect: (address) => address });
  expect(["a:1", "b:1"].map(dialer.connect)).toEqual(["x:1", "b:1"]);
  const after = addresses.applyTo(before);
  expect(after.supernodes).toEqual(["x:1", "b:1"]);
  addresses.know(after);
  expect(dialer.connect("a:1")).toBe("a:1");
});

test("a move never gives two SuperNodes one address", () => {
  const map = mapWith("x:1", "b:1", "a:1");
  expect(new NewAddresses([["a:1", "x:1"]], map).applyTo(map)).toBe(map);
});
