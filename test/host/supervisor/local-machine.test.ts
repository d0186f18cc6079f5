/** Which cluster a command reaches if it names none. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { SERVER_HEADER } from "../../../src/adapters/transport/server-hints.ts";
import { findLocalMachine } from "../../../src/host/supervisor/local-machine.ts";
import { MACHINE_PORT_OFFSET } from "../../../src/host/supervisor/machine-route.ts";
import { writeMachineRecord } from "../../../src/host/supervisor/machines/machine-record.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDirectory = temporaryDirs();
const RECORD = { revision: 1, clusterId: "c1", name: "n", token: "t", machineKey: "k", slots: {}, copies: 3, isFounding: false };
const redirect = (scheme, server) => () =>
  new Response(null, {
    status: 307,
    headers: { location: `${scheme}://127.0.0.1:1/`, ...(server && { [SERVER_HEADER]: server }) },
  });

/** Serves a SuperNode's port and the machine port. Returns what is found, and how often the machine port was asked. */
async function find(superNode, directories, errorField = "code") {
  let asked = 0;
  const fetch = () => Response.json({ directories, asked: ++asked });
  for (;;) {
    using first = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: superNode });
    try {
      using _ = Bun.serve({ hostname: "127.0.0.1", port: first.port + MACHINE_PORT_OFFSET, fetch });
      return [await findLocalMachine(first.port).catch((error) => error[errorField]), asked];
    } catch (error) {
      if (error.code !== "EADDRINUSE") throw error;
    }
  }
}

test("the machine port is not asked if the cluster at the default address is open, and a mixed one needs no token", async () => {
  const root = newDirectory();
  writeMachineRecord(root, RECORD, undefined);
  const [open, mixed, secure] = [redirect("http"), redirect("http", "sn-1"), redirect("https", "sn-1")];
  expect(await find(open, [root])).toEqual([undefined, 0]);
  expect(await find(mixed, [root])).toEqual([RECORD, 1]);
  expect(await find(mixed, [newDirectory()])).toEqual([undefined, 1]);
  expect(await find(secure, [root])).toEqual([RECORD, 1]);
});

test("a machine that is not a member yet is worth waiting for, and an unreadable record is not", async () => {
  expect(await find(redirect("https", "sn-1"), [])).toEqual(["CLUSTER_UNREACHABLE", 1]);
  expect(await find(redirect("https", "sn-1"), [newDirectory()])).toEqual(["ACCESS_DENIED", 1]);
});

test("a user who lacks the encryption key is told so, and is not told to become root", async () => {
  const [root, current] = [newDirectory(), join(newDirectory(), "key")];
  const hint = async () => (await find(redirect("https", "sn-1"), [root], "details"))[0].hint;
  expect(await hint()).toStartWith(process.geteuid() === 0 ? "set QDFS_SERVER_DIR" : "run the command as root");
  writeFileSync(current, Buffer.alloc(32, 1));
  writeMachineRecord(root, RECORD, { current });
  writeFileSync(current, Buffer.alloc(32, 2));
  expect(await hint()).toStartWith("give the command the same encryption key");
});
