/** The web console with a real OpenLDAP, in a real browser. */
import { expect, test } from "bun:test";
import { BROWSER, flawsOf, isTooWide, TestBrowser } from "../../frontends/console/browser.ts";
import { ROOT_KEY, SharedConsole } from "../../frontends/console/shared-console.ts";
import { tryKey } from "../../frontends/iam/oidc/web-identity.ts";
import { until } from "../../support/patience.ts";
import { GROUPS, HAS_SLAPD, passwordOf, Slapd } from "../../support/slapd.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDirectory = temporaryDirs();

test.if(HAS_SLAPD && BROWSER !== undefined)(
  "a person signs in and makes keys, which end when they are deleted and when the person leaves",
  async () => {
    await using stack = new AsyncDisposableStack();
    const slapd = stack.adopt(await Slapd.start(newDirectory()), (one) => one.stop());
    const dn = await slapd.addPerson("anna");
    await slapd.addGroup("design", [dn]);
    const served = stack.use(await SharedConsole.start("open", {}, [], { ldap: slapd.config() }));
    await served.buckets.create("photos", "test");
    const { endpoint } = served.s3.gateway;
    const browser = stack.use(await TestBrowser.start());
    const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
    const inspect = async (page) => {
      for (const width of [390, 1280]) {
        await page.setViewportSize({ width, height: 800 });
        expect([await isTooWide(page), await flawsOf(page)]).toEqual([false, []]);
      }
    };
    const signIn = async (place, name, password) => {
      const page = await browser.open(new URL(served.link).host, place, { shows: "form" });
      await page.getByLabel("Name or access key").fill(name);
      await page.getByLabel("Password or secret key").fill(password);
      if (name === "anna") await inspect(page);
      await page.keyboard.press("Enter");
      return page;
    };

    const admin = await signIn("users/directory", ROOT_KEY.accessKey, ROOT_KEY.secretKey);
    await press(admin, "Attach policy");
    await admin.getByLabel("Name or DN").fill("desing");
    await admin.getByLabel("Policy", { exact: true }).selectOption("readwrite");
    await press(admin, "Attach");
    await admin.getByRole("alert").getByText("The directory has no group").waitFor();
    await inspect(admin);
    await admin.getByLabel("Name or DN").fill("design");
    await press(admin, "Attach");
    await admin.getByText(`The policy readwrite is attached to cn=design,${GROUPS}.`).waitFor();

    const anna = await signIn("keys", "anna", passwordOf("anna"));
    const makeKey = async (name) => {
      await press(anna, "Add service account");
      await anna.getByLabel("Name", { exact: true }).fill(name);
      await press(anna, "Create service account");
      await anna.getByText("It is not shown again").waitFor();
      const [accessKey, secretKey] = await anna.getByRole("dialog").locator(".connect code").allInnerTexts();
      await press(anna, "Done");
      return { accessKey, secretKey };
    };
    const [first, second] = [await makeKey("backup"), await makeKey("gallery")];
    expect([await tryKey(endpoint, first), await tryKey(endpoint, second)]).toEqual(["ok", "ok"]);
    await inspect(anna);
    await press(anna, "Delete backup");
    await press(anna, "Delete permanently");
    await anna.getByText(`The service account ${first.accessKey} is deleted.`).waitFor();
    expect(await tryKey(endpoint, first)).toBe("InvalidAccessKeyId");
    await anna.getByRole("link", { name: "Connect" }).click();
    await anna.getByRole("link", { name: "create a lasting key" }).waitFor();
    await inspect(anna);

    await admin.reload();
    await admin.getByText("1 key").waitFor();
    await inspect(admin);
    await admin.getByRole("link", { name: "anna" }).click();
    await press(admin, "Check access");
    await admin.getByLabel("S3 action").fill("GetObject");
    await admin.getByLabel("Bucket and key").fill("photos/cat.jpg");
    await press(admin, "Check");
    await admin.getByText(`The policy readwrite of the LDAP group cn=design,${GROUPS} allows`).waitFor();
    await inspect(admin);
    await press(admin, "Close");

    await slapd.remove(dn);
    await until(async () => (await tryKey(endpoint, second)) !== "ok", "the key of a deleted person ends");
    // The page may have noticed the end of the session by itself, and then has no link to click.
    await anna.goto(`${served.link}/#/keys`);
    await anna.getByRole("heading", { name: "Sign in to qdfs" }).waitFor();
    await admin.reload();
    await admin.getByRole("listitem").getByText("Suspended, because").waitFor();
    await inspect(admin);
    await admin.goto(`${served.link}/#/users/policy/readwrite`);
    await admin.getByText(`cn=design,${GROUPS}`).waitFor();
    await inspect(admin);
    await admin.goto(`${served.link}/#/files/photos`);
    await press(admin, "Access to photos");
    await admin.getByRole("row", { name: /^cn=design.* Group in the directory Yes Yes Yes Yes$/ }).waitFor();
    await inspect(admin);
  },
);
