/** An administrator gives access without writing a policy, and a user works with it, in a real browser. */
import { expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { setGrant } from "../../../src/frontends/console/access/grant-changes.ts";
import { BROWSER, flawsOf, isTooWide, TestBrowser } from "../../frontends/console/browser.ts";
import { allow, ROOT_KEY, SharedConsole, secretOf, userWith } from "../../frontends/console/shared-console.ts";
import { LONG } from "../../support/long.ts";

const LONG_NAME = "long".repeat(50);

async function signIn(page: Page, name: string, secret = secretOf(name)): Promise<void> {
  await page.getByLabel("Access key").fill(name);
  await page.getByLabel("Secret key").fill(secret);
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Sign out", exact: true }).waitFor();
}

async function inspect(page: Page): Promise<void> {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    expect(await isTooWide(page)).toBe(false);
    for (const dialog of await page.getByRole("dialog").all())
      expect(await dialog.evaluate((one) => one.scrollWidth - one.clientWidth)).toBe(0);
  }
  expect(await flawsOf(page)).toEqual([]);
}

test.if(LONG && BROWSER !== undefined)("a folder is given to a user and made public, and the user finds it", async () => {
  await using served = await SharedConsole.start("open");
  await served.buckets.create("team", "test");
  for (const key of ["press kit/logo #1.txt", `press kit/${LONG_NAME}`, "plans/2030/q1.txt"])
    await served.s3.client.put(`/team/${key}`, Buffer.from("hello"));
  await using browser = await TestBrowser.start();
  const page = await browser.open(new URL(served.link).host, "users", { shows: "form" });
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const go = (place: string) => page.goto(`${served.link}/#/${place}`);
  await signIn(page, ROOT_KEY.accessKey);
  await press("New user");
  await page.getByLabel("Name", { exact: true }).fill("anna");
  await page.getByLabel("Secret key").fill(secretOf("anna"));
  await page.getByLabel("Bucket or folder").fill("s3://team/plans/2030/*");
  await press("Create user");
  await press("Done");
  await page.getByRole("link", { name: "anna" }).click();
  await page.getByText("team/plans/2030").waitFor();
  await inspect(page);

  await go("files/team");
  await page.getByRole("checkbox", { name: "press kit" }).check();
  await press("Access to team/press kit");
  await page.getByLabel("Permission").selectOption("write");
  await press("Give access");
  await page.getByText("May read and write").waitFor();
  await press("Make public team/press kit");
  await press("Make public");
  await page.getByRole("button", { name: "Make private" }).waitFor();
  await page.getByRole("row", { name: /^Everybody.* Yes No No No$/ }).waitFor();
  await inspect(page);
  await press("Close");
  await press("Rename");
  await page.getByLabel("New name").fill("media");
  await page.keyboard.press("Enter");
  await page.getByText('The user "anna" will lose').waitFor();
  await inspect(page);
  for (const name of ["This changes", "Rename the folder"]) await page.getByRole("dialog", { name }).getByText("Cancel").click();
  await go("files/team/press%20kit");
  const row = page.getByRole("row", { name: LONG_NAME });
  const [badge, size] = [await row.locator(".badge").boundingBox(), await row.locator(".number").boundingBox()];
  expect(badge && badge.x + badge.width).toBeLessThan(size?.x ?? 0);
  await page.getByRole("link", { name: "logo #1.txt" }).click();
  const url = await page.locator(".public-url code", { hasText: "logo" }).innerText();
  expect(await (await fetch(url)).text()).toBe("hello");
  await inspect(page);
  await served.s3.client.put("/team/news.txt", Buffer.from("news"));
  await go("files/team");
  await page.getByRole("checkbox", { name: "news.txt" }).check();
  expect(await page.getByRole("button", { name: "Access", exact: true }).isDisabled()).toBe(true);
  await press("Move");
  await page.getByLabel("Destination folder").fill("/team/press kit");
  await page.keyboard.press("Enter");
  await press("Move anyway");
  await page.getByText("moved to /team/press kit").waitFor();
  await go("files/");
  await page.getByText("Partly public").waitFor();

  await press("Sign out");
  await signIn(page, "anna");
  await page.getByRole("link", { name: "team" }).click();
  await page.getByText("You have access to these folders").waitFor();
  await page.getByRole("link", { name: "Trash" }).waitFor();
  expect(await page.getByRole("button", { name: /Upload|New folder/ }).count()).toBe(0);
  await inspect(page);
  await page.getByRole("link", { name: "plans/2030/" }).click();
  await page.getByRole("link", { name: "q1.txt" }).waitFor();
  await go("files/team/press%20kit");
  await page.getByRole("checkbox", { name: "news.txt" }).check();
  for (const name of ["Move", "Parent folder", "plans/2030/", "Cancel"]) await press(name);

  await go("keys");
  await press("Add service account");
  await page.getByLabel("Name", { exact: true }).fill("backup");
  await page.getByLabel("Bucket or folder").fill("team/press kit");
  await press("Create service account");
  await press("Done");
  await press("Access of backup");
  await press("Remove the access to team/press kit");
  await press("Remove");
  await page.getByText("is removed").waitFor();
  await press("Close");
  await press("Change your secret key");
  await page.getByLabel("Current secret").fill(secretOf("anna"));
  for (const field of await page.getByLabel("New secret").all()) await field.fill("a-new-secret");
  await inspect(page);
  await press("Change secret key");
  await page.waitForEvent("load");
  await page.getByText("Your secret key is changed.").waitFor();
  await signIn(page, "anna", "a-new-secret");
});

test.if(LONG && BROWSER !== undefined)("deleting a public, shared folder ends its access, unless that is kept", async () => {
  await using served = await SharedConsole.start("open");
  await served.buckets.create("docs", "test");
  const folders = ["gone", "kept", "other"];
  const fill = () => Promise.all(folders.map((folder) => served.s3.client.put(`/docs/${folder}/a.txt`, Buffer.from("a"))));
  await fill();
  await served.changeUsers(
    userWith("anna"),
    userWith("cleaner", allow(["ListBucket", "DeleteObject"])),
    ...folders.map((folder) => setGrant({ user: "anna" }, { path: `/docs/${folder}/`, level: "read" })),
  );
  const [root, anna] = [await served.signIn(ROOT_KEY.accessKey), await served.signIn("anna")];
  for (const folder of folders) await root.call("POST public", { path: `/docs/${folder}`, public: "on" });
  await using browser = await TestBrowser.start();
  const page = await browser.open(new URL(served.link).host, "files/docs", { shows: "form" });
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const remove = async (folder: string, inDialog: () => Promise<void>): Promise<void> => {
    await page.getByRole("checkbox", { name: folder }).check();
    await press("Delete");
    await inDialog();
    await press("Move to trash");
    await page.getByRole("checkbox", { name: folder }).waitFor({ state: "detached" });
  };
  await signIn(page, ROOT_KEY.accessKey);
  await remove("gone", async () => {
    await page.getByText("The user anna may read docs/gone.").waitFor();
    await inspect(page);
  });
  await remove("kept", async () => {
    for (const name of ["End the public access", "End the shares"]) await page.getByRole("checkbox", { name }).uncheck();
  });
  await press("Sign out");
  await signIn(page, "cleaner");
  await remove("other", async () => {
    await page.getByText("This access stays").waitFor();
    expect(await page.getByRole("dialog").getByRole("checkbox").count()).toBe(0);
  });

  // The public access of a folder that no longer exists can be ended without closing the others.
  await press("Sign out");
  await signIn(page, ROOT_KEY.accessKey);
  for (const name of ["Access to docs", "Make private docs/other", "Make private"]) await press(name);
  await page.getByRole("button", { name: "Make private docs/other" }).waitFor({ state: "detached" });

  await fill();
  const statusesOf = async (folder: string) => [
    (await fetch(`${served.s3.gateway.endpoint}/docs/${folder}/a.txt`)).status,
    (await anna.call("GET files", { path: `/docs/${folder}` })).code,
  ];
  expect(await Promise.all(folders.map(statusesOf))).toEqual([
    [403, "ACCESS_DENIED"],
    [200, "OK"],
    [403, "OK"],
  ]);
});
