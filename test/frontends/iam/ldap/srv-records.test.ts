/** Finding the servers of a directory in DNS, and going on to the next when one cannot answer. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { getServers, setServers } from "node:dns/promises";
import type { LdapConfig } from "../../../../src/frontends/iam/ldap/config.ts";
import { DirectoryFailure } from "../../../../src/frontends/iam/ldap/connection.ts";
import { Directory } from "../../../../src/frontends/iam/ldap/directory.ts";
import { FakeDirectory } from "../../../support/fake-directory.ts";
import { HAS_SLAPD, Slapd } from "../../../support/slapd.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";

const [SUCCESS, WRONG_PASSWORD, BUSY] = [0, 49, 51];
const newDirectory = temporaryDirs();
const usualServers = getServers();
const zone = new Map<string, readonly { priority: number; port: number; target?: string }[]>();
const listeners: Bun.TCPSocketListener[] = [];
let dns: Bun.udp.Socket<"buffer">;

const words = (...values: number[]) => Buffer.from(values.flatMap((value) => [value >> 8, value & 255]));

function encodedName(name: string): Buffer {
  const labels = name.split(".").filter((label) => label !== "");
  return Buffer.from([...labels.flatMap((label) => [label.length, ...Buffer.from(label)]), 0]);
}

/** The answer to a DNS query, as in RFC 1035 and RFC 2782. */
function answerTo(query: Buffer): Buffer {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const [, records] = [...zone].find(([name]) => encodedName(name).equals(question.subarray(0, -4))) ?? [];
  const answers = (records ?? []).map(({ priority, port, target = "127.0.0.1" }) => {
    const data = Buffer.concat([words(priority, 0, port), encodedName(target)]);
    return Buffer.concat([words(0xc00c, 33, 1, 0, 0, data.length), data]);
  });
  return Buffer.concat([words(query.readUInt16BE(0), records ? 0x8180 : 0x8183, 1, answers.length, 0, 0), question, ...answers]);
}

/** An LDAP server that answers the first request of each connection, which is a bind, with its `result`. */
function serverAnswering(result: number) {
  const state = { result, binds: 0, port: 0 };
  const data = (socket: Bun.Socket, request: Buffer) => {
    const [id, operation] = request.subarray(4, 6);
    if (operation !== 0x60) return;
    state.binds++;
    socket.write(Buffer.from([0x30, 12, 2, 1, id, 0x61, 7, 10, 1, state.result, 4, 0, 4, 0]));
  };
  listeners.push(Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } }));
  return Object.assign(state, { port: listeners.at(-1).port });
}

function directoryIn(host: string, more: Partial<LdapConfig> = {}): Directory {
  return new Directory(new FakeDirectory().config({ host, srvRecord: "ldap", tls: "off", ...more }), { wallMs: Date.now });
}

beforeAll(async () => {
  dns = await Bun.udpSocket({
    hostname: "127.0.0.1",
    socket: { data: (socket, query, port, address) => void socket.send(answerTo(query), port, address) },
  });
  setServers([`127.0.0.1:${dns.port}`]);
});
afterEach(() => {
  for (const listener of listeners.splice(0)) listener.stop(true);
});
afterAll(() => {
  setServers(usualServers);
  dns.close();
});

test("servers are tried by priority past those that are down or busy, and the one that has answered stays first", async () => {
  const [down, busy, working, spare] = [SUCCESS, BUSY, SUCCESS, SUCCESS].map(serverAnswering);
  listeners.shift().stop(true);
  zone.set("_ldap._tcp.order.test", [down, busy, working, spare].map(({ port }, priority) => ({ priority, port })).reverse());
  const directory = directoryIn("order.test");
  for (const _ of [1, 2]) expect(await directory.accepts("cn=anna", "password")).toBe(true);
  expect([busy.binds, working.binds, spare.binds]).toEqual([1, 2, 0]);
});

test("a wrong password goes to only one server, and a busy server does not call a password wrong", async () => {
  const servers = [WRONG_PASSWORD, WRONG_PASSWORD].map(serverAnswering);
  const records = servers.map(({ port }, priority) => ({ priority, port }));
  zone.set("whole.name.test", records);
  const directory = directoryIn("whole.name.test", { srvRecord: "on" });
  expect([await directory.accepts("cn=anna", "password"), servers.map(({ binds }) => binds)]).toEqual([false, [1, 0]]);
  for (const server of servers) server.result = BUSY;
  await expect(directory.accepts("cn=anna", "password")).rejects.toThrow("the directory is busy");
});

test.each([
  ["missing.test", "ldap", "The SRV records of _ldap._tcp.missing.test cannot be read"],
  ["none.test", "ldap", "No SRV record of none.test names an LDAP server"],
  ["a:b:c", undefined, "address is not valid"],
] as const)("%s counts as a directory that is down", async (host, srvRecord, message) => {
  zone.set("_ldap._tcp.none.test", [{ priority: 0, port: 0, target: "." }]);
  const failure = await directoryIn(host, { srvRecord })
    .probe()
    .catch((error) => error);
  expect(failure).toBeInstanceOf(DirectoryFailure);
  expect(failure.message).toContain(message);
});

describe.if(HAS_SLAPD)("OpenLDAP", () => {
  test("the certificate must be that of the record's target", async () => {
    const slapd = await Slapd.start(newDirectory());
    try {
      const { port, ...config } = slapd.config({ tls: "ldaps" });
      const probe = (host: string) => directoryIn(host, { ...config, host, srvRecord: "ldaps" }).probe();
      zone.set("_ldaps._tcp.right.test", [{ priority: 0, port }]);
      zone.set("_ldaps._tcp.wrong.test", [{ priority: 0, port, target: "localhost" }]);
      await probe("right.test");
      await expect(probe("wrong.test")).rejects.toThrow(/does not match/);
    } finally {
      await slapd.stop();
    }
  });
});
