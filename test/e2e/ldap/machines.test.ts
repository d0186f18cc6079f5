/** Three machines with one OpenLDAP server. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { type Access, statusOf } from "../../host/minio/requests.ts";
import { until } from "../../support/harness.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { HAS_SLAPD, passwordOf, Slapd } from "../../support/slapd.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { ROOT_KEY, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { lastingKey, mc, PROMISED_MS, signIn } from "./people.ts";

const newDir = temporaryDirs();

/** Passes each connection to a port of the loopback interface on to a Unix socket. */
const RELAY = `const [port, path] = process.argv.slice(1), net = require("node:net");
net.createServer((near) => {
  const far = net.connect(path);
  near.on("error", () => far.destroy()).pipe(far).on("error", () => near.destroy()).pipe(near);
}).listen(Number(port), "127.0.0.1", () => console.log("ready"));`;

/** Makes a port of the test's loopback interface appear on that of the machine, until the result is disposed of. */
async function forward(port: number, machine: TestMachine): Promise<AsyncDisposable> {
  const path = join(newDir(), "relay");
  const server = createServer((near) => {
    const far = connect(port, "127.0.0.1").on("error", () => near.destroy());
    near.on("error", () => far.destroy());
    near.pipe(far).pipe(near);
  }).listen(path);
  const child = Bun.spawn([...machine.entering, process.execPath, "-e", RELAY, String(port), path], { stderr: "inherit" });
  endWithThisProcess(child);
  await child.stdout.getReader().read();
  return {
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await child.exited;
      server.close();
    },
  };
}

test.if(WITH_MACHINES && HAS_SLAPD)(
  "a leaver loses access on every gateway, even on one that cannot reach the directory",
  async () => {
    await using stack = new AsyncDisposableStack();
    const [slapd, home] = [await Slapd.start(newDir()), newDir()];
    stack.defer(() => slapd.stop());
    const NAMES = ["stays", "deleted", "locked", "ungrouped"];
    const [stays, deleted, locked, ungrouped] = await Promise.all(NAMES.map((name) => slapd.addPerson(name)));
    const staff = await slapd.addGroup("staff", [stays, deleted, locked, ungrouped]);
    const network = stack.use(await TestNetwork.create(3));
    const { machines } = network;
    const links: AsyncDisposable[] = [];
    const started = machines.map(async (machine, index) => {
      const tls = index === 1 ? "starttls" : "ldaps";
      links[index] = stack.use(await forward(slapd.config({ tls }).port, machine));
      const file = join(home, `${machine.name}.toml`);
      writeFileSync(file, slapd.file(tls), { mode: 0o600 });
      await machine.start([...network.list(3), "--ldap", file]).ready;
    });
    await Promise.all(started);

    const root = { endpoint: machines[0].s3, ...ROOT_KEY };
    await mc(home, root, "mb", "m/docs");
    expect(await statusOf(root, "PUT", "docs/a")).toBe(200);
    await mc(home, root, "idp", "ldap", "policy", "attach", "m", "readonly", `--group=${staff}`);
    const credentials = new Map<string, readonly Access[]>();
    for (const [index, name] of NAMES.entries()) {
      const session = await signIn(machines[index % 3].s3, name, passwordOf(name));
      expect(session, name).toBeDefined();
      credentials.set(name, [session, await lastingKey(home, { ...session, endpoint: machines[(index + 1) % 3].s3 })]);
    }
    /** The answers of all gateways to a session and a key, each with a signed header and with a presigned URL. */
    const answersTo = async (...names: string[]) => {
      const everywhere = names.flatMap((name) =>
        credentials.get(name).flatMap((one) => machines.map(({ s3 }) => ({ ...one, endpoint: s3 }))),
      );
      const statuses = everywhere.flatMap((one) => [
        statusOf(one, "GET", "docs/a"),
        fetch(new S3Caller(one).presign("GET", "/docs/a")).then(({ status }) => status),
      ]);
      const words = (await Promise.all(statuses)).map(
        (status) => ({ 200: "allowed", 400: "refused", 403: "refused" })[status] ?? status,
      );
      return [...new Set(words)].join();
    };
    expect(await answersTo(...NAMES)).toBe("allowed");

    await links[2][Symbol.asyncDispose]();
    await expect(signIn(machines[2].s3, "stays", passwordOf("stays"))).rejects.toThrow("ServiceUnavailable");
    await slapd.remove(deleted);
    await slapd.modify(locked, "add", "pwdAccountLockedTime", "000001010000Z");
    await slapd.modify(staff, "delete", "member", ungrouped);
    const haveLeft = async () => (await answersTo(...NAMES.slice(1))) === "refused";
    await until(haveLeft, "the leavers have lost their access", PROMISED_MS);
    expect(await answersTo("stays")).toBe("allowed");

    await slapd.stop();
    await machines[1].stop();
    await machines[1].start([...network.list(3), "--ldap", join(home, "node2.toml")]).ready;
    expect([await answersTo("stays"), await haveLeft()]).toEqual(["allowed", true]);
  },
);
