/** Under random policies, the web console tells a user nothing that the same user's S3 requests cannot find out. */
import { expect, test } from "bun:test";
import { LONG } from "../../support/long.ts";
import { allow, deny, ROOT_KEY, SharedConsole, secretOf, userWith } from "./shared-console.ts";

const BUCKETS = ["plain", "versioned", "suspended"];
const FOLDERS = ["a", "b"];
const ACTIONS = ["GetObject", "GetObjectVersion", "GetObjectTagging", "Get*", "ListBucket", "ListBucketVersions", "List*"];
const CHANGES = ["PutObject", "DeleteObject", "*"];
const RESOURCES = ["*", "*", "*", "*/a/*", "*/b/*", ...BUCKETS.map((bucket) => `${bucket}*`)];
const CONDITIONS = [{ StringLike: { "s3:prefix": "a/*" } }, { StringEquals: { "s3:ExistingObjectTag/turn": "2" } }];
/** The console's calls that read a setting of a bucket, with the query of the equivalent S3 request. */
const SETTINGS = {
  lifecycle: "lifecycle=",
  cors: "cors=",
  notifications: "notification=",
  retention: "object-lock=",
  "bucket-policy": "policy=",
};

function randomPolicy(seed: number): object[] {
  let draws = 0;
  const pick = <Item>(items: readonly Item[]) => items[Number(Bun.hash(`${seed} ${draws++}`) % BigInt(items.length))];
  return Array.from({ length: pick([2, 3, 5]) }, () =>
    pick([allow, allow, allow, deny])(
      [pick(ACTIONS), pick([...ACTIONS, ...CHANGES])],
      [pick(RESOURCES)],
      pick([undefined, undefined, undefined, ...CONDITIONS]),
    ),
  );
}

const POLICIES = [
  [allow(["GetObject", "ListBucket"])],
  [allow(["Get*", "List*"]), allow(["DeleteObject"], ["*/b/*"])],
  ...Array.from({ length: LONG ? 60 : 0 }, (_, seed) => randomPolicy(seed)),
];

/** Writes each file twice, and deletes half of them. Every version has a content, a tag and a size that no other has. */
async function fill({ s3 }: SharedConsole) {
  const status = (text: string) => `<VersioningConfiguration><Status>${text}</Status></VersioningConfiguration>`;
  for (const bucket of BUCKETS) await s3.send("PUT", `/${bucket}`);
  await Promise.all([
    s3.send("PUT", "/versioned?versioning", status("Enabled")),
    s3.send("PUT", "/suspended?versioning", status("Suspended")),
  ]);
  const files = [];
  for (const folder of BUCKETS.flatMap((bucket) => FOLDERS.map((name) => `/${bucket}/${name}`)))
    for (const fate of ["kept", "gone"]) {
      const [path, ids] = [`${folder}/name-${files.length}-${fate}`, new Set(["null"])];
      for (const turn of [1, 2]) {
        const id = 2 * files.length + turn;
        const tags = { "x-amz-tagging": `turn=${turn}&mark=tag-${id}` };
        const { headers } = await s3.send("PUT", path, `content-${id}`.padEnd(100 + id), tags);
        ids.add(headers.get("x-amz-version-id") ?? "null");
      }
      if (fate === "gone") await s3.send("DELETE", path);
      files.push({ folder, path, ids });
    }
  return files;
}

/** The names, contents, tags and sizes in an answer, except for those that the request itself has named. */
function factsIn(answer: string, request: string): string[] {
  const marks = answer.match(/name-\d+-|content-\d+|tag-\d+|(?<="sizeBytes":|<Size>)1\d\d\b/g) ?? [];
  return marks.filter((mark) => !(mark.startsWith("name") && request.includes(mark)));
}

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it tries every combination
test("a user learns more than through S3 only about the hidden versions of files that it may delete", async () => {
  await using served = await SharedConsole.start("open");
  const users = POLICIES.map((statements, index) => userWith(`user-${index}`, ...statements));
  const [files] = await Promise.all([fill(served), served.changeUsers(...users)]);
  const additions = new Set<string>();
  for (const [index, policy] of POLICIES.entries()) {
    const name = `user-${index}`;
    const visitor = await served.signIn(name);
    for (const [folder, inside] of Map.groupBy(files, (file) => file.folder)) {
      const [byS3, byConsole] = [new Set<string>(), new Set<string>()];
      const s3 = async (path: string, method = "GET") => {
        const answer = await served.s3.as({ accessKey: name, secretKey: secretOf(name) }).send(method, path, { signsBody: true });
        const text = await answer.text();
        for (const fact of factsIn(text, path)) byS3.add(fact);
        if (text.startsWith("content")) byS3.add(String(text.length));
        return answer.status !== 403;
      };
      const call = async (what: string, query: Record<string, string>) => {
        const { text } = await visitor.call(`GET ${what}`, query);
        expect(text).not.toContain(ROOT_KEY.accessKey);
        for (const fact of factsIn(text, JSON.stringify(query))) byConsole.add(fact);
        return text.replaceAll(/name-\d+-\w+/g, "NAME");
      };
      const [, bucket, prefix] = folder.split("/");
      for (const kind of ["list-type=2", "versions="]) await s3(`/${bucket}?${kind}&prefix=${prefix}%2F`);
      for (const what of ["files", "names", "tree", "trash", "zip"]) await call(what, { path: folder, begin: "" });
      for (const [what, query] of Object.entries({ space: `list-type=2&prefix=${prefix}%2F`, ...(prefix === "a" && SETTINGS) })) {
        const { code } = await visitor.call(`GET ${what}`, { name: bucket, path: folder });
        expect({ policy, what, isAllowed: code === "OK" }).toEqual({ policy, what, isAllowed: await s3(`/${bucket}?${query}`) });
      }
      // No policy tells the files of a folder apart by name, so a missing one stands for them.
      const mayDelete = await s3(`${folder}/missing`, "DELETE");
      const about = (path: string) =>
        Promise.all([
          ...["file", "versions", "content"].map((what) => call(what, { path })),
          ...["1", "2"].flatMap((version) => ["content", "preview"].map((what) => call(what, { path, version, bytes: "50" }))),
        ]);
      for (const { path, ids } of inside) {
        for (const query of ["", "?tagging=", ...[...ids].map((id) => `?versionId=${id}`)]) await s3(path + query);
        const answers = await about(path);
        if (!mayDelete && bucket === "plain" && path.endsWith("gone"))
          expect({ policy, answers }).toEqual({ policy, answers: await about(`${folder}/name-99-never`) });
      }
      const more = [...byConsole.difference(byS3)];
      // What the root key gets through S3 is not hidden: the second version of a kept file, and all of a versioned bucket.
      const current = 2 * files.indexOf(inside[0]) + 2;
      const shown = [`content-${current}`, `tag-${current}`, `${100 + current}`, ...factsIn(inside[0].path, "")];
      const wrong = mayDelete && bucket !== "versioned" ? more.filter((fact) => shown.includes(fact)) : more;
      expect({ policy, folder, wrong }).toEqual({ policy, folder, wrong: [] });
      for (const fact of more) additions.add(fact);
    }
  }
  expect([...additions]).toEqual(expect.arrayContaining(["content-5", "content-8", "name-3-"]));
  const { json } = await (await served.signIn("user-1")).call("GET trash", { path: "/plain", limit: "1" });
  expect(json).toMatchObject({ entries: [{ path: "/plain/b/name-3-gone" }], next: "" });
  expect((await (await served.signIn("user-0")).call("GET trash", { path: "/" })).json.entries).toHaveLength(2);
});
