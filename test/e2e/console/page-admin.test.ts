/** The web console's views for buckets, users and connecting, in a real browser. QDFS_SCREENSHOTS names a folder for pictures. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { provisionAtStart } from "../../../src/cli/provisioning/at-start.ts";
import { recordBackupRun } from "../../../src/frontends/buckets/backup-runs.ts";
import { mirrorRegister } from "../../../src/frontends/buckets/mirrors.ts";
import { addServiceAccount, ensureRootUser, ROOT_USER } from "../../../src/frontends/iam/users/changes.ts";
import { BROWSER, flawsOf, isTooWide, TestBrowser } from "../../frontends/console/browser.ts";
import { allow, ROOT_KEY, SharedConsole, secretOf, userWith } from "../../frontends/console/shared-console.ts";
import { LONG } from "../../support/long.ts";

const DESKTOP = { width: 1366, colours: "light" } as const;
const PHONE = { width: 390, colours: "dark" } as const;
const LONG_NAME = "a-bucket-with-a-name-that-is-nearly-as-long-as-a-name-can-be";

// Each change waits a second for the gateways, so the tests run at the same time, each with a bucket or users of its own.
describe.concurrent.if(LONG && BROWSER !== undefined)("in a browser", () => {
  let served: SharedConsole;
  let browser: TestBrowser;
  beforeAll(async () => {
    [served, browser] = await Promise.all([SharedConsole.start("secure"), TestBrowser.start()]);
    for (const name of ["photos", "site", LONG_NAME]) await served.buckets.create(name, "test");
    for (const key of ["a", "b"]) await served.s3.client.put(`/photos/${key}`, Buffer.alloc(1024));
    const events = ["s3:ObjectCreated:*"];
    const hook = { id: "hook", arn: "arn:minio:sqs::thumbnails:webhook", events, prefix: "new/", suffix: ".jpg", since: "" };
    await served.buckets.change("photos", () => ({ notifications: [hook] }), "test");
    const reads = ["ListBucket", "GetObject", "GetBucketCORS", "GetBucketPolicy", "GetBucketNotification"];
    await served.changeUsers(
      ensureRootUser(),
      addServiceAccount(ROOT_USER, "made-with-mc", { secretKey: "its-secret" }),
      userWith(
        "reader",
        allow([...reads, "GetBucketVersioning", "PutBucketVersioning"], ["photos", "photos/*"]),
        allow(["ListBucket"], [LONG_NAME], { StringLike: { "s3:prefix": "reader/*" } }),
      ),
    );
  });
  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
  });

  /** Buttons are pressed with the keyboard. A test works in one look, and `expectUsable` checks the view in both. */
  async function visit(place: string, look: typeof DESKTOP | typeof PHONE, accessKey = ROOT_KEY.accessKey) {
    const page: Page = await browser.open(new URL(served.link).host, place, { ...look, shows: "form" });
    const fill = (label: string, text: string) => page.getByLabel(label, { exact: true }).fill(text);
    const press = (name: string) => page.getByRole("button", { name, exact: true }).press("Enter");
    await fill("Access key", accessKey);
    await fill("Secret key", secretOf(accessKey));
    await press("Sign in");
    await page.getByRole("navigation", { name: "Views" }).waitFor();
    const expectUsable = async (name: string) => {
      const folder = process.env.QDFS_SCREENSHOTS;
      for (const { width, colours } of [look === PHONE ? DESKTOP : PHONE, look]) {
        await page.setViewportSize({ width, height: 800 });
        await page.emulateMedia({ colorScheme: colours });
        if (folder) await page.screenshot({ path: `${folder}/${name}-${width}.png`, fullPage: true });
        expect([name, width, await flawsOf(page), await isTooWide(page)]).toEqual([name, width, [], false]);
      }
    };
    return {
      page,
      fill,
      press,
      expectUsable,
      follow: (name: string) => page.getByRole("link", { name, exact: true }).press("Enter"),
      /** The dialog must have said `warning`. */
      confirm: async (warning: string, name: string) => {
        await page.getByRole("dialog").getByText(warning).waitFor();
        await page.getByRole("dialog").getByRole("button", { name, exact: true }).press("Enter");
      },
      told: (text: string) => page.getByRole("status").getByText(text).waitFor(),
      /** The field has the focus, and its description has the error. */
      blamed: async (label: string, text: string) => {
        const field = page.getByLabel(label, { exact: true }).and(page.locator("[aria-invalid=true]:focus"));
        expect(await page.locator(`[id="${await field.getAttribute("aria-describedby")}"]`).textContent()).toContain(text);
      },
      [Symbol.asyncDispose]: async () => {
        await page.context().close();
        // Chromium reports each refusal.
        expect(browser.complaints.filter((one) => !one.includes("Failed to load resource"))).toEqual([]);
      },
    };
  }

  test("a bucket's rules, retention and policy are edited, with errors at their fields", async () => {
    await using one = await visit("buckets", DESKTOP);
    const { page, fill, press, follow, confirm, told, blamed, expectUsable } = one;
    const setting = async (name: string) => (await served.s3.send("GET", `/site?${name}`)).text;
    await page.getByRole("row", { name: /^photos 2 2\.0 KiB / }).waitFor();
    await expectUsable("buckets");
    await press("New bucket");
    await page.locator("[name=name]:focus").waitFor();
    await page.keyboard.type("No Bucket");
    await page.keyboard.press("Enter");
    await blamed("Name", "The name of a bucket has");
    await press("Cancel");
    await follow("site");

    await press("Edit Lifecycle rules");
    await press("Add lifecycle rule");
    await page.locator("[name=id]:focus").waitFor();
    await page.keyboard.type("old logs");
    await fill("Delete objects after (days)", "soon");
    await page.keyboard.press("Enter");
    await confirm("does not bring back", "Save and apply");
    await blamed("Delete objects after (days)", "a whole number");
    await expectUsable("lifecycle");
    await fill("Delete objects after (days)", "30");
    await press("Save rule");
    await confirm("anywhere in site", "Save and apply");
    await told("The lifecycle rule is saved.");
    await page.locator(".some").getByText("Deletes objects after 30 days.").waitFor();
    await press("Edit old logs");
    await page.getByLabel("Status").selectOption("off");
    await press("Save rule");
    await told("The lifecycle rule is saved.");
    expect(await setting("lifecycle")).toContain("<Status>Disabled</Status><Expiration><Days>30<");

    await press("Close");
    await press("Edit CORS rules");
    await press("Add CORS rule");
    await fill("Allowed origins", "https://example.com");
    await fill("Allowed methods", "GET, FETCH");
    await press("Save rule");
    await blamed("Allowed methods", "GET, PUT, HEAD, POST or DELETE");
    await fill("Allowed methods", "GET");
    await press("Save rule");
    await told("The CORS rule is saved.");

    await press("Close");
    await press("Edit Versioning");
    await page.getByLabel("Status").selectOption("on");
    await press("Save");
    await told("Saved.");
    await page.getByLabel("Public access", { exact: true }).selectOption("read");
    await press("Save");
    await press("Make public");
    await told("Saved.");
    await press("Edit Quota");
    await fill("Largest size", "plenty");
    await press("Save");
    await blamed("Largest size", "plenty");
    await fill("Largest size", "0");
    await press("Save");
    await blamed("Largest size", "refuse every upload");
    await fill("Largest size", "5 GiB");
    await press("Save");
    await told("Gateways apply it");
    expect((await served.buckets.requireCurrent("site")).quotaBytes).toBe(5 * 2 ** 30);
    await press("Edit Strict rules");
    await page.getByLabel("Enforcement").selectOption("off");
    await press("Save");
    await page.getByText("Off: some writers are exempt").filter({ visible: true }).waitFor();
    expect((await served.buckets.requireCurrent("site")).exemptsWriters).toBe(true);
    await press("Edit Default retention");
    await page.getByLabel("Mode").selectOption("COMPLIANCE");
    await fill("Period", "3");
    await press("Save");
    await page.getByRole("dialog").getByText("Nobody, not even an administrator").waitFor();
    await expectUsable("retention");
    await confirm("This cannot be undone.", "Lock new versions");
    await told("New versions are locked");
    expect(await setting("object-lock")).toContain("<Mode>COMPLIANCE</Mode><Days>3<");

    await press("Edit Bucket policy");
    const shown = await page.getByLabel("Policy document").inputValue();
    await fill("Policy document (JSON)", shown.replace("s3:GetObject", "s3:GetObjects"));
    await press("Save policy");
    await confirm("is not kept", "Replace");
    await blamed("Policy document (JSON)", "GetObjects");
    await fill("Policy document (JSON)", shown.replace("site/*", "site/www/*"));
    await press("Save policy");
    await confirm("is not kept", "Replace");
    await told("The policy is saved");
    await page.getByText("anybody can read in some cases").waitFor();
    expect(await setting("policy")).toContain("site/www/*");
    await expectUsable("bucket");
    expect(await page.evaluate(() => document.querySelector(".cards")?.getBoundingClientRect().bottom)).toBeLessThan(800);

    await press("Edit CORS rules");
    await press("Delete https://example.com");
    await confirm("enter the rule again", "Delete rule");
    await told("The CORS rule https://example.com is deleted.");
    expect(await setting("cors")).toContain("NoSuchCORSConfiguration");
    await press("Close");
    await press("Delete site");
    await confirm("This cannot be undone.", "Delete permanently");
    await told("The bucket site is deleted.");
  });

  test("a user gets rights through a group, the check agrees with S3, and all of it can be deleted again", async () => {
    await using one = await visit("users/policies", PHONE);
    const { page, fill, press, follow, confirm, told, blamed, expectUsable } = one;
    const group = "<b>staff/é";
    await press("New policy");
    await fill("Name", "photo readers");
    await expectUsable("policies");
    await press("Create policy");
    await page.getByRole("heading", { name: "Attached to" }).waitFor();
    await expectUsable("policy");
    await follow("All policies");
    await follow("Groups");
    await press("New group");
    await fill("Name", group);
    await page.getByLabel("Policy", { exact: true }).selectOption("photo readers");
    await press("Create group");
    await page.getByRole("heading", { name: group }).waitFor();

    await page.keyboard.type("gu");
    await press("New user");
    await fill("Name", "reader");
    await press("Create user");
    await blamed("Name", "already a user");
    await fill("Name", "anna");
    await press("Create user");
    await press("boto3");
    const [accessKeyId, secretAccessKey, endpoint, , program] = await page.locator(".command code").allTextContents();
    expect(program).toContain(`aws_secret_access_key="${secretAccessKey}"`);
    const url = new Bun.S3Client({ endpoint, accessKeyId, secretAccessKey, bucket: "photos" }).presign("a");
    await expectUsable("users");
    await press("Done");
    await follow("anna");
    const check = async (answer: string, status: number) => {
      await press("Check access");
      await fill("S3 action", "GetObject");
      await fill("Bucket and key", "photos/a");
      await press("Check");
      await told(answer);
      await press("Close");
      expect((await fetch(url)).status).toBe(status);
    };
    await check("Denied", 403);
    await press("Edit Groups");
    await fill("Name of a group", "stuff");
    await press("Add group");
    await blamed("Name of a group", "no group called");
    await fill("Name of a group", group);
    await press("Add group");
    await told("is added.");
    await press("Close");

    await press("Add service account");
    await fill("Name", "backup");
    await press("Create service account");
    await press("Done");
    await press("Edit backup");
    await page.getByRole("combobox", { name: "Status" }).selectOption("off");
    await press("Save service account");
    await page.getByText("Disabled. Has all permissions").waitFor();
    await check("Allowed", 200);
    await expectUsable("user");
    await press("Disable anna");
    await confirm("You can enable it again", "Disable");
    await told("The user anna is now disabled.");
    await check("Denied", 403);

    await follow(group);
    await press(`Delete ${group}`);
    await confirm("Remove its members first.", "Close");
    await expectUsable("group");
    await press("Edit Members");
    await press("Remove anna");
    await confirm("add it again", "Remove");
    await page.getByText("Group with 0 members").waitFor();
    await press("Close");
    await press(`Delete ${group}`);
    await confirm("This cannot be undone.", "Delete permanently");
    await told(`The group ${group} is deleted.`);
    await page.keyboard.type("gu");
    await follow("anna");
    await press("Delete anna");
    await confirm("its service accounts", "Delete permanently");
    await told("The user anna is deleted.");
  });

  test("each revocation of a user says that the provisioning file still declares it", async () => {
    const env = { THE_SECRET: secretOf("declared"), QDFS_PROVISION_TEXT: 'users.declared.secret-key-env = "THE_SECRET"' };
    const output = { notice: () => {}, warning: () => {} };
    const start = { file: undefined, env, server: "", targets: [], buckets: [], hasMirror: false, output };
    await provisionAtStart(served.runtime, served.address, start);
    await using one = await visit("users/user/declared", PHONE);
    const { page, press, confirm, told, expectUsable } = one;
    await press("Disable declared");
    await confirm("You can enable it again", "Disable");
    await told("Write enabled = false");
    await press("Replace Secret key");
    await press("Replace secret key");
    await confirm("The old secret key stops working", "Replace permanently");
    await page.getByRole("dialog").getByText("still declares an old secret key").waitFor();
    await expectUsable("declared-secret");
    await page.reload();
    await press("Delete declared");
    await confirm("its service accounts", "Delete permanently");
    await told("Write absent = true");
  });

  test("an ordinary user connects, makes itself a key, and sees only the settings that it may read", async () => {
    await using one = await visit("connect", PHONE, "reader");
    const { page, fill, press, follow, confirm, told, blamed, expectUsable } = one;
    await page.getByText(`export AWS_ENDPOINT_URL=${served.s3.gateway.endpoint}`).waitFor();
    await page.getByText("Clients use another address").press("Enter");
    await fill("S3 endpoint for clients", "s3.example.com");
    await press("Use this endpoint");
    await blamed("S3 endpoint for clients", "must begin with http://");
    await fill("S3 endpoint for clients", "https://s3.example.com/");
    await press("Use this endpoint");
    await press("rclone");
    await page.getByText("export RCLONE_CONFIG_QDFS_ENDPOINT=https://s3.example.com").waitFor();
    await expectUsable("connect");
    expect(await page.getByRole("link", { name: "Users" }).count()).toBe(0);

    await follow("S3 keys");
    await press("Add service account");
    await fill("Name", "laptop");
    await press("Create service account");
    await page.getByText("export AWS_ENDPOINT_URL=https://s3.example.com").waitFor();
    await expectUsable("own-keys");
    await press("Done");
    await press("Delete laptop");
    await confirm("This cannot be undone.", "Delete permanently");
    await told("is deleted.");

    await follow("Buckets");
    const buttons = () => page.getByRole("main").getByRole("button").allInnerTexts();
    await page.getByRole("row", { name: /^photos 2 / }).waitFor();
    expect(await page.getByRole("link", { name: LONG_NAME }).getAttribute("href")).toStartWith("#/files/");
    expect(await buttons()).toEqual([]);
    await expectUsable("limited-buckets");
    await follow("photos");
    await page.locator(".property", { hasText: "CORS rules" }).getByText("None").waitFor();
    await page.getByText("s3:ObjectCreated:* for the keys new/*.jpg").waitFor();
    const settings = await page.locator(".property > h3").allInnerTexts();
    expect(settings).toEqual(["Public access", "Bucket policy", "CORS rules", "Notifications", "Versioning"]);
    expect(await buttons()).toEqual(["Show", "Edit"]);
    await expectUsable("limited-bucket");
    await press("Edit Versioning");
    await page.getByLabel("Status").selectOption("on");
    await press("Save");
    await told("Saved.");
  });

  test("the keyboard skips the navigation, opens views and signs out, at the width of a phone", async () => {
    await using one = await visit("buckets/100%", PHONE);
    const { page, fill, press, expectUsable } = one;
    await page.getByRole("heading", { name: "100%" }).waitFor();
    await press("Skip to content");
    await page.keyboard.press("Tab");
    await page.getByRole("link", { name: "All buckets" }).and(page.locator(":focus")).waitFor();
    await page.keyboard.press("?");
    await page.getByRole("dialog", { name: "Shortcuts" }).waitFor();
    await expectUsable("shortcuts");
    await page.keyboard.press("Escape");
    await page.keyboard.type("ga");
    await page.getByRole("heading", { name: "Events" }).waitFor();
    // This is the last link of the bar at the bottom, which scrolls sideways.
    await page.waitForFunction(
      () => (document.querySelector(".rail [aria-current]")?.getBoundingClientRect().right ?? 0) <= innerWidth + 1,
    );
    await expectUsable("activity");

    await press("Sign out");
    await page.getByLabel("Access key").and(page.locator(":focus")).waitFor();
    await fill("Access key", "guessed");
    await fill("Secret key", "wrong");
    await press("Sign in");
    await page.getByRole("alert").getByText("is wrong").waitFor();
    await expectUsable("sign-in");
  });

  test("a new S3 key comes with its endpoint, and the account behind all users cannot be revoked", async () => {
    await using one = await visit("keys", DESKTOP);
    const { page, fill, press, confirm, told, expectUsable } = one;
    await page.getByRole("listitem").filter({ hasText: "s3-users" }).getByText("used by gateways for all users").waitFor();
    await press("New key");
    await fill("Name", "backup-job");
    await press("Create");
    await page.getByText(`export AWS_ENDPOINT_URL=${served.s3.gateway.endpoint}`).waitFor();
    await expectUsable("new-key");
    await press("Done");
    await press("Revoke backup-job");
    await confirm("This cannot be undone.", "Revoke permanently");
    await told("backup-job is revoked.");
    await page.getByRole("region", { name: "Service accounts of the root key" }).getByText("made-with-mc").waitFor();
  });

  test("the overview names the largest and the public buckets, the reclaimable space and the doctor's findings", async () => {
    await served.buckets.create("inbox", "test");
    for (const mib of [3, 2]) await served.s3.client.put("/inbox/scan", Buffer.alloc(mib * 2 ** 20));
    const text = JSON.stringify({ Statement: { ...allow(["PutObject"], ["inbox/*"]), Principal: "*" } });
    await (await served.signIn(ROOT_KEY.accessKey)).call("POST bucket-policy", { name: "inbox" }, { text });
    await using one = await visit("", DESKTOP);
    const rows = (name: string) => one.page.getByRole("region", { name }).getByRole("listitem");
    expect(await rows("Largest buckets").first().textContent()).toBe("inbox2.0 MiB");
    expect(await rows("Public buckets").first().textContent()).toBe("inboxPublicly writable");
    expect(await rows("Reclaimable space").nth(1).textContent()).toBe("Old versions3.0 MiB");
    await one.page.getByRole("list", { name: "What to do" }).getByText("inbox").first().waitFor();
    await one.expectUsable("overview");
  });

  test("one machine is described by its capacity, mirrors and backup, without partitions and quorums", async () => {
    const source = "https://s3.example.com/photos";
    const state = { source, beganAtMs: 1, owner: "", beatAtMs: 1, reachedAtMs: Date.now(), comparedAtMs: 0, failed: [] };
    await mirrorRegister(served.s3.client, LONG_NAME).replace(undefined, state);
    await served.buckets.change(LONG_NAME, () => ({ copyOf: source }), "test");
    const backup = { target: `/mnt/${LONG_NAME}`, startedAtMs: Date.now() - 3 * 3_600_000 };
    await recordBackupRun(served.s3.client, { clock: { wallMs: Date.now } }, backup);
    await using one = await visit("", DESKTOP);
    const { page, expectUsable } = one;
    await page
      .getByRole("listitem")
      .filter({ hasText: `A copy of ${source}` })
      .getByText("not running")
      .waitFor();
    await page.locator(".facts dd", { hasText: /^3 h.* agoto \/mnt\// }).waitFor();
    const places = {
      "": /room for about .* of files/,
      nodes: "Add a node",
      "nodes/dn-1": "^Impact if it fails$",
      [`files/${LONG_NAME}`]: `A mirror keeps this bucket as a copy of ${source}`,
    };
    for (const [place, text] of Object.entries(places)) {
      await page.goto(`${served.link}/#/${place}`);
      await page.getByText(new RegExp(text)).first().waitFor();
      // Only the command that turns on three copies, after nodes were added, has one of these words.
      const words = (await page.locator(".frame").textContent()).match(/qdfs quorum set majority,n=3|partition|quorum/gi);
      expect(words).toEqual(place === "nodes" ? ["qdfs quorum set majority,n=3"] : null);
      await expectUsable(`single-${place.replace("/", "-")}`);
    }
  });
});
