import { expect, test } from "bun:test";
import { nthAddress, nthPort, parseAdvertised } from "../../src/cli/serve/server-command.ts";

test("the servers of one command use consecutive ports, or free ones", () => {
  expect([0, 1, 2].map((index) => nthPort(7101, index))).toEqual([7101, 7102, 7103]);
  expect([0, 1, 2].map((index) => nthPort(0, index))).toEqual([0, 0, 0]);
  expect([0, 1].map((index) => nthAddress("[::1]:80", index))).toEqual(["[::1]:80", "[::1]:81"]);
  expect(nthAddress(undefined, 1)).toBeUndefined();
  expect(nthPort(65_535, 0)).toBe(65_535);
  expect(() => nthPort(65_535, 1)).toThrow("there is no port 65536: choose a first port below 65535");
});

test("a host that is advertised without a port has the ports on which the server listens", () => {
  const advertised = (advertise, advertiseHttp = undefined, port = 7101) =>
    Object.values(parseAdvertised({ advertise, advertiseHttp }, { port, httpPort: 7181 }));
  expect(advertised("a.example")).toEqual(["a.example:7101", "a.example:7181"]);
  for (const host of ["::1", "[::1]"]) expect(advertised(host)).toEqual(["[::1]:7101", "[::1]:7181"]);
  expect(advertised("a.example", "b.example:443")).toEqual(["a.example:7101", "b.example:443"]);
  expect(advertised("a.example:1")).toEqual(["a.example:1", undefined]);
  expect(advertised(undefined, "b.example")).toEqual([undefined, "b.example:7181"]);
  expect(() => advertised("a.example", undefined, 0)).toThrow("choose a --port other than 0");
  expect(() => advertised("0.0.0.0")).toThrow("nobody can connect");
  for (const text of ["", "7101", "a.example:", "https://a.example"]) expect(() => advertised(text)).toThrow("is not an address");
});
