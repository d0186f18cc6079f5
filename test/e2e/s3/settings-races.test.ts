/** Puts race against changes of settings, with several gateways on a port, a separate old one, and a frozen one (P64). */
import { describe, expect, test } from "bun:test";
import { scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { start } from "./gateway-port.ts";

type Send = (method: string, path: string, body?: string) => Promise<Response>;

const SERVER = ["server", "--address", "127.0.0.1:0"];
const RETENTION = "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>";
const LOCK = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${RETENTION}</ObjectLockConfiguration>`;
const versioning = (status: string) => `<VersioningConfiguration><Status>${status}</Status></VersioningConfiguration>`;
const several = <Result>(action: (index: number) => Promise<Result>) =>
  Promise.all(Array.from({ length: 6 }, (_, at) => action(at)));

async function raceDeletion(change: Send, write: Send, bucket: string, delayMs: number): Promise<void> {
  expect((await change("PUT", bucket)).status).toBe(200);
  await several(() => write("HEAD", bucket));
  const racing = several((at) => Bun.sleep(delayMs + at).then(() => write("PUT", `${bucket}/${at}`, "x")));
  const [deleted, puts] = await Promise.all([change("DELETE", bucket), racing]);
  expect(deleted.status).toBeOneOf([204, 409]);
  for (const [at, { status }] of puts.entries()) {
    expect(status).toBeOneOf(deleted.ok ? [404] : [200, 404]);
    expect((await write("GET", `${bucket}/${at}`)).status).toBe(status);
  }
  if (deleted.ok) for (const { status } of await several(() => write("PUT", `${bucket}/after`, "x"))) expect(status).toBe(404);
}

async function raceVersioningAndLock(change: Send, write: Send, bucket: string): Promise<void> {
  expect((await change("PUT", bucket)).status).toBe(200);
  const puts = () => several(() => write("PUT", `${bucket}/a`, "x"));
  /** Returns the version IDs of puts that begin as soon as the change is answered. */
  const idsAfter = async (setting: string, body: string): Promise<string[]> => {
    await puts();
    const racing = puts();
    expect((await change("PUT", `${bucket}?${setting}`, body)).status).toBe(200);
    const after = await puts();
    for (const { status } of [...after, ...(await racing)]) expect(status).toBe(200);
    return after.map(({ headers }) => headers.get("x-amz-version-id") ?? "null");
  };
  const kept = await idsAfter("versioning", versioning("Enabled"));
  expect(new Set(await idsAfter("versioning", versioning("Suspended")))).toEqual(new Set(["null"]));
  kept.push(...(await idsAfter("versioning", versioning("Enabled"))));
  expect(kept).not.toContain("null");
  for (const id of await idsAfter("object-lock", LOCK))
    expect((await write("DELETE", `${bucket}/a?versionId=${id}`)).status).toBe(403);
  for (const id of kept) expect((await write("GET", `${bucket}/a?versionId=${id}`)).status).toBe(200);
}

async function race(change: Send, write: Send, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await raceDeletion(change, write, `/deleted-${round}`, (60 * (round + 1)) / rounds);
    await raceVersioningAndLock(change, write, `/locked-${round}`);
  }
}

describe.if(LONG && process.platform === "linux")("a change that was answered applies to every put", () => {
  test("with three gateways on a port", async () => {
    using dir = scratch();
    await using server = await start(dir.path, SERVER);
    await race(server.send, server.send, 15);
  });

  test("with a gateway that is frozen during each change", async () => {
    using dir = scratch();
    await using server = await start(dir.path, SERVER);
    const [pid] = server.gateways();
    const change: Send = async (...request) => {
      process.kill(pid, "SIGSTOP");
      const answer = server.send(...request);
      // The frozen gateway may have got the connection itself.
      await Promise.race([answer, Bun.sleep(2_500)]).finally(() => process.kill(pid, "SIGCONT"));
      return await answer;
    };
    await race(change, server.send, 2);
  });
});
