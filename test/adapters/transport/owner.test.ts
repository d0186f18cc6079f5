/** What the kernel says about the users of sockets, and the files with tokens. Whole stores are in e2e/security/other-users. */
import { afterEach, describe, expect, test } from "bun:test";
import { once } from "node:events";
import { chmodSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import { consoleLink, isOwnSocket, Owner } from "../../../src/adapters/transport/owner/owner.ts";
import { canNameUsers, userOfClient, userOfListener } from "../../../src/adapters/transport/owner/socket-users.ts";
import { expectTokens, findToken, tokenHeaders, writeToken } from "../../../src/adapters/transport/owner/tokens.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { until } from "../../support/patience.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const directory = temporaryDirs();
const uid = process.geteuid();
const hasIpv6 = await new Promise((resolve) => {
  const probe = createServer().once("error", () => resolve(false));
  probe.listen({ host: "::1", port: 0 }, () => probe.close(() => resolve(true)));
});

async function connection(host: string, dialled = host) {
  const server = createServer({ allowHalfOpen: true }).listen({ host, port: 0 });
  await once(server, "listening");
  const client = connect({ host: dialled, port: server.address().port });
  const [[accepted]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
  const close = () => {
    for (const socket of [client, accepted]) socket.destroy();
    server.close();
  };
  return { client, accepted, [Symbol.dispose]: close };
}

describe.if(canNameUsers())("the kernel", () => {
  const OVER_IPV6 = [["::1"], ["127.0.0.1", "::ffff:127.0.0.1"], ["::ffff:127.0.0.1", "127.0.0.1"]];
  for (const [host, dialled = host] of [["127.0.0.1"], ["127.0.0.2"], ...(hasIpv6 ? OVER_IPV6 : [])])
    test(`names the users at both ends of a connection to ${dialled}, if the server listens on ${host}`, async () => {
      using made = await connection(host, dialled);
      expect(isOwnSocket(made.accepted)).toBe(true);
      expect(userOfListener({ address: dialled, port: made.accepted.localPort })).toBe(uid);
    });

  test("names nobody for a client that has closed its socket, which it may report as root's", async () => {
    using made = await connection("127.0.0.1");
    const { remoteAddress: address, remotePort, localPort } = made.accepted;
    const user = () => userOfClient({ address, port: remotePort }, { address, port: localPort });
    expect(user()).toBe(uid);
    made.client.destroy();
    await once(made.accepted.resume(), "end");
    expect(user()).toBeUndefined();
  });

  test("does not take a listener for a client on the same port", async () => {
    using made = await connection("127.0.0.1");
    const listener = { address: "127.0.0.1", port: made.accepted.localPort };
    expect(userOfClient(listener, { address: "127.0.0.1", port: 1 })).toBeUndefined();
  });

  test("lets the link to the web console do without a token", () => {
    expect(consoleLink("127.0.0.1:7080", true)).toBe("http://127.0.0.1:7080");
  });

  test.if(uid === 0)("is asked again if another user connects from the port that the owner has just left", async () => {
    const options = { host: "127.0.0.1", port: 0, metrics: () => "", page: async () => new Response("private") };
    const server = startHttpServer(realRuntime("quiet"), { ...options, owner: new Owner() });
    const script = `const { once } = require("node:events");
      const ask = async (localPort) => {
        const socket = require("node:net").connect({ host: "127.0.0.1", port: ${server.address.split(":")[1]}, localPort });
        socket.write("GET / HTTP/1.1\\r\\nhost: localhost\\r\\n\\r\\n");
        const status = String(await once(socket, "data")).split(" ")[1];
        const port = socket.localPort;
        await once(socket.resetAndDestroy(), "close");
        return { status, port };
      };
      const first = await ask(${await freePort()});
      process.setuid(65533);
      const second = await ask(first.port);
      console.log(first.status, second.status, first.port === second.port);`;
    const said = await Bun.spawn([process.execPath, "-e", script]).stdout.text();
    server.stop();
    expect(said).toBe("200 401 true\n");
  });
});

describe("a token", () => {
  const [TOKEN, NEWER] = ["a".repeat(32), "b".repeat(32)];
  const before = { HOME: process.env.HOME, TMPDIR: process.env.TMPDIR };
  afterEach(() => {
    for (const [name, value] of Object.entries(before)) {
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    }
  });
  /** Gives this process a home and a temporary directory. Returns the place of the tokens in the latter. */
  function move(home = directory()): string {
    Object.assign(process.env, { HOME: home, TMPDIR: directory() });
    expectTokens();
    return join(process.env.TMPDIR, `qdfs-tokens-${uid}`);
  }

  test("is sent only to the IP address and the port of its server", () => {
    move();
    writeToken("127.0.0.1:7000", TOKEN);
    expect(tokenHeaders("127.0.0.1:7000")).toEqual({ "x-qdfs-owner-token": TOKEN });
    for (const other of ["127.0.0.2:7000", "[::1]:7000", "localhost:7000", "127.0.0.1:7001", "../tokens/127.0.0.1:7000"])
      expect(tokenHeaders(other)).toEqual({});
    expect(findToken("localhost:7000")?.address).toBe("127.0.0.1:7000");
  });

  test("is found after the temporary files were deleted, and the newer one counts if the server had another home", async () => {
    const home = directory();
    const temporary = move(home);
    writeToken("127.0.0.1:7000", TOKEN);
    rmSync(temporary, { recursive: true });
    const { token, writtenMs } = findToken("127.0.0.1:7000");
    expect(token).toBe(TOKEN);
    process.env.HOME = "/dev/null";
    await until(() => Date.now() > writtenMs + 20);
    writeToken("127.0.0.1:7000", NEWER);
    process.env.HOME = home;
    expect(findToken("127.0.0.1:7000")?.token).toBe(NEWER);
  });

  test("is neither written to nor read from a directory that others can enter", () => {
    const temporary = move("/dev/null");
    mkdirSync(temporary);
    chmodSync(temporary, 0o777);
    expect(() => writeToken("127.0.0.1:7000", TOKEN)).toThrow("is not private");
    writeFileSync(join(temporary, "127.0.0.1:7000"), TOKEN);
    expect(findToken("127.0.0.1:7000")).toBeUndefined();
  });

  test("is not read through a link", () => {
    const temporary = move();
    writeToken("127.0.0.1:7000", TOKEN);
    symlinkSync("127.0.0.1:7000", join(temporary, "127.0.0.1:7001"));
    expect(findToken("127.0.0.1:7001")).toBeUndefined();
  });
});
