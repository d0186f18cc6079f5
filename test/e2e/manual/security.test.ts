/** Runs the commands of the pages on users, security, encryption and auditing, exactly as they are written there. */
import { expect, test } from "bun:test";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { LONG } from "../../support/long.ts";
import { TypedDocument } from "../typed.ts";

useFewPartitions();

test.if(LONG)("docs/operations/security.md works for an administrator", async () => {
  await using guide = await TypedDocument.open("docs/operations/security.md");
  await guide.serve("qdfs supernode --host 10.0.0.1 --data /var/lib/qdfs/super");
  for (const at of [1, 2, 3]) await guide.serve(`qdfs datanode --host 10.0.0.${at} --data /disk${at}/qdfs --supernode TOKEN`);
  await guide.run("qdfs login TOKEN && qdfs ls / --wait 1m");
  expect(await guide.type("tokens")).toMatch(/backup +editor +\/backup.*anna +reader +\/photos/s);
  expect(await guide.type("s3")).toContain("export AWS_ACCESS_KEY_ID=");
});

test.if(LONG)("docs/operations/security.md makes a running cluster secure", async () => {
  await using guide = await TypedDocument.open("docs/operations/security.md");
  await guide.serve("qdfs supernode --insecure --host 10.0.0.1 --data /var/lib/qdfs/super");
  const members = [1, 2, 3].map((at) => `qdfs datanode --host 10.0.0.${at} --data /disk${at}/qdfs --supernode 10.0.0.1:7000`);
  for (const member of members) await guide.serve(member);
  await guide.run("echo hello | qdfs put - /a --wait 1m");
  for (const name of ["mixed", "keys"]) await guide.type(name);
  await guide.type("secure");
  expect(await guide.run("qdfs cat /a")).toContain("hello");
  const asBefore = "qdfs cat /a --supernode 10.0.0.1:7000 --wait 1m";
  expect(await guide.run(`${asBefore} || true`)).toContain("this cluster is secure. Log in");
  // … and back
  await guide.run("qdfs security mixed");
  expect(await guide.run(asBefore)).toContain("hello");
  await guide.run("qdfs security open");
  await guide.serve("qdfs supernode --insecure --host 10.0.0.1 --data /var/lib/qdfs/super");
  for (const member of members) await guide.serve(member);
  expect(await guide.run(asBefore)).toContain("hello");
});

test.if(LONG)("the pages on encryption work for an operator, and the disks show nothing of what was stored", async () => {
  await using guide = await TypedDocument.open("docs/operations/security.md", "docs/reference/encryption.md");
  await guide.type("servers");
  const options = "--supernode TOKEN --encrypt --key-file /etc/qdfs.key";
  for (const disk of [2, 3]) await guide.serve(`qdfs datanode --host 10.0.0.${disk} --data /disk${disk}/qdfs ${options}`);
  await guide.write("text", "a recognisable text\n".repeat(10_000));
  await guide.run("qdfs login TOKEN; qdfs put text /recognisable --wait 1m; echo recognisable | qdfs put - /small");
  await guide.kill("/disk1/qdfs");
  await guide.type("replace");
  expect(await guide.type("backup")).toContain("restored map");
  await guide.kill("/var/lib/qdfs/super");
  await guide.type("restart");
  expect(await guide.run("qdfs get /recognisable copy --wait 1m && cmp text copy && echo same")).toContain("same");
  for (const directory of ["/disk1/qdfs", "/disk2/qdfs", "/disk3/qdfs", "/var/lib/qdfs/super-2"]) await guide.kill(directory);
  await guide.run("grep -q recognisable text && ! grep -r recognisable /disk1 /disk2 /disk3 /var /backups");
  const typedHere = ["tokens", "s3", "mixed", "keys", "secure", "existing"];
  const customerKeys = ["key", "aws", "mc", "rclone-key", "change"]; // customer-keys.test.ts runs these
  expect(guide.left).toEqual([...typedHere, ...customerKeys, "age", "rclone"]);
});

test.if(LONG)("docs/operations/security.md converts a store that has data", async () => {
  await using guide = await TypedDocument.open("docs/operations/security.md", "docs/reference/encryption.md");
  await guide.serve("qdfs server /disk1 --port 7000 --address 127.0.0.1:0");
  await guide.run("head -c 32 /dev/urandom > /etc/qdfs.key; echo recognisable | qdfs put - /small");
  await guide.stop("");
  await guide.type("existing", { "qdfs server /disk1": "qdfs server /disk1 --port 7000 --address 127.0.0.1:0" });
  expect(await guide.run("! grep -r recognisable /disk1 && qdfs cat /small")).toContain("recognisable");
});

test.if(LONG)("erasing as in docs/operations/space.md leaves nothing of an object's content on the disk", async () => {
  await using guide = await TypedDocument.open("docs/operations/space.md");
  await guide.serve("qdfs server /disk1 --port 7000 --address 127.0.0.1:0 --bucket people");
  await guide.write("large", "recognisable\n".repeat(100_000));
  await guide.run(
    "qdfs put large /people/anna.pdf; echo recognisable | qdfs put - /people/anna.pdf; echo kept | qdfs put - /other",
  );
  await guide.type("erase");
  await guide.run("grep -rq kept /disk1 && ! grep -r recognisable /disk1");
});

test.if(LONG)("docs/reference/encryption.md works with the tools that people have", async () => {
  await installClients();
  await using guide = await TypedDocument.open("docs/operations/security.md", "docs/reference/encryption.md");
  await guide.run("head -c 32 /dev/urandom > key");
  await guide.serve("qdfs up --temp --no-s3 --secure --encrypt --key-file key");
  await guide.run("qdfs login TOKEN");
  expect(await guide.type("age")).toContain("the figures");
  await guide.run("qdfs token create --role gateway");
  await guide.serve("QDFS_SUPERNODE=TOKEN qdfs s3 --port 0");
  const [{ endpoint = "" } = {}] = guide.ready("s3");
  const made = await guide.run("qdfs key create --role writer");
  const [, accessKey, secretKey] = /AWS_ACCESS_KEY_ID=(\S+) AWS_SECRET_ACCESS_KEY=(\S+)/.exec(made) ?? [];
  const own = { "http://10.0.0.5:9000": endpoint, "=KEY": `=${accessKey}`, "=SECRET": `=${secretKey}` };
  expect(await guide.type("rclone", own)).toContain("a caption");
  expect(
    await guide.run("for file in $(qdfs ls -r /safe /vault --json | grep -o '/[^\"]*'); do qdfs cat $file; done"),
  ).not.toMatch(/figures|caption/);
});

test.if(LONG)("the audit log of docs/operations/monitoring.md works for an administrator", async () => {
  await using guide = await TypedDocument.open("docs/operations/monitoring.md");
  await guide.serve("qdfs up --temp --secure --no-s3");
  const asAdmin = { "qdfs ": `QDFS_SUPERNODE=${guide.ready("")[0]?.admin} qdfs ` };
  expect(await guide.type("show", asAdmin)).toContain("enroll dn-3");
  expect(await guide.type("verify", asAdmin)).toContain("as they were written");
});

test.if(LONG)("the commands of docs/guides/users.md work", async () => {
  await using guide = await TypedDocument.open("docs/guides/users.md");
  await guide.serve("qdfs up --temp --nodes 1");
  expect(await guide.type("add")).toMatch(/AWS_ACCESS_KEY_ID=anna AWS_SECRET_ACCESS_KEY=\w{40}.*anna +enabled +photos-rw/s);
  expect(await guide.type("groups")).toMatch(/staff +enabled +readonly +anna/);
  expect(await guide.type("keys")).toMatch(/anna-gallery +anna +enabled +yes +\d{4}-/);
  expect(await guide.type("can")).toContain("yes: The policy photos-rw of the user anna allows s3:GetObject.");
  await guide.type("revoke");
  expect(await guide.type("export")).toContain("this would import 0 users");
  expect(await guide.run("stat -c %a users.json; qdfs user ls --keys --json")).toMatch(/^600\s*$/);
  expect(await guide.run("qdfs user rm anna -q; qdfs user import users.json")).toContain("imported 1 user");
  expect(JSON.parse(await guide.run("qdfs user ls --json"))).toMatchObject({ name: "anna", policies: [], groups: ["staff"] });
  const readOnly = { '"s3:*"': guide.inline('["s3:GetObject"'), "photos-rw": "photos-ro", anna: "viewer" };
  expect(await guide.type("add", readOnly)).toContain("AWS_ACCESS_KEY_ID=viewer");
  for (const allowed of ["ListBucket photos", "GetObject photos/cat.jpg"])
    expect(await guide.run(`qdfs user can viewer ${allowed}`)).toContain("yes: The policy photos-ro");
  expect(await guide.run("qdfs user can viewer PutObject photos/cat.jpg || echo exit $?")).toContain("exit 4");
  expect(guide.left).toEqual([]);
});
