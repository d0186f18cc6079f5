/** S3 users survive when a cluster becomes secure, and when it gets new keys. */
import { expect, test } from "bun:test";
import { LONG } from "../../support/long.ts";
import { TypedDocument } from "../typed.ts";

const GUIDE = "docs/guides/users.md";
const SUPERNODE = "qdfs supernode --host 127.0.0.1 --data /var/lib/qdfs/super --quorum n=1,w=1,r=1";
const DATANODE = "qdfs datanode --host 10.0.0.1 --data /disk1/qdfs --supernode";
const ADD = "echo annas-secret | qdfs user add anna --policy readonly --group staff --secret-key-file - --wait 1m";
const EXPORT = "qdfs user export - --wait 1m";

test.if(LONG)("`qdfs up --secure` adopts the users that it had while it was open", async () => {
  await using guide = await TypedDocument.open(GUIDE);
  await guide.serve("qdfs up --data cluster --nodes 1");
  await guide.run(ADD);
  await guide.serve("qdfs up --data cluster --nodes 1 --secure");
  expect(await guide.run(`qdfs login TOKEN; ${EXPORT}`)).toContain("annas-secret");

  for (const kind of ["key", "token"])
    await expect(guide.run(`qdfs ${kind} revoke s3-users`)).rejects.toThrow("destroy the secret keys");
  await expect(guide.run("qdfs user secret anna -q")).rejects.toThrow("would hide the generated secret key");
  await expect(guide.run("qdfs user key --update anna")).rejects.toThrow("--update needs");
  expect(await guide.run(EXPORT)).toContain("annas-secret");
  expect(await guide.run("qdfs key revoke s3-users --force; qdfs doctor || true")).toContain("no S3 user can sign in");
});

test.if(LONG)("users survive securing after a confirmation, and new cluster keys without their secrets", async () => {
  await using guide = await TypedDocument.open(GUIDE);
  await guide.serve(SUPERNODE);
  await guide.serve(`${DATANODE} 10.0.0.1:7000`);
  await guide.run(ADD);
  const restartWith = async (flag: string) => {
    await guide.serve(`${SUPERNODE} ${flag}`);
    const [{ admin, join }] = guide.ready("/var/lib/qdfs/super");
    await guide.run(`qdfs login ${admin}`);
    await guide.serve(`${DATANODE} ${join}`);
    await guide.run('until qdfs status | grep ": ok"; do sleep 1; done');
  };
  await restartWith("--secure");
  const listed = await guide.run("qdfs security secure --lock-out");
  expect(listed).toMatch(/anna +enabled +readonly +staff/);
  await expect(guide.run(EXPORT)).rejects.toThrow("not in force");
  expect(await guide.run(`${/qdfs user adopt --confirm \w+/.exec(listed)[0]}; ${EXPORT}`)).toContain("annas-secret");

  for (const flag of ["--keep-user-secrets", ""]) {
    await guide.stop("/var/lib/qdfs/super");
    await guide.run("mv /var/lib/qdfs/super/keys.json /var/lib/qdfs/super/old-keys.json");
    await restartWith("--new-keys");
    expect(await guide.run(`qdfs security secure ${flag}`)).toContain("kept 1 user, 1 group");
    expect((await guide.run(EXPORT)).includes("annas-secret")).toBe(flag !== "");
  }
  expect(await guide.run("qdfs user ls")).toMatch(/anna +no secret +readonly +staff/);
});
