/** What the web console shows about single sign-on, in a real browser. */
import { expect, test } from "bun:test";
import { putPolicy } from "../../../src/frontends/iam/users/changes.ts";
import { BROWSER, flawsOf, isTooWide, TestBrowser } from "../../frontends/console/browser.ts";
import { allow, ROOT_KEY, SharedConsole } from "../../frontends/console/shared-console.ts";
import { TestProvider } from "../../frontends/iam/oidc/test-provider.ts";
import { assume, tryKey } from "../../frontends/iam/oidc/web-identity.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG && BROWSER !== undefined)(
  "a refused person reads one sentence, and an administrator finds people and their access",
  async () => {
    using provider = new TestProvider();
    await using served = await SharedConsole.start("open", {}, [provider.config()]);
    await served.buckets.create("home", "test");
    const policy = (name, condition) =>
      putPolicy(name, JSON.stringify({ Statement: allow(["GetObject"], ["home/*"], condition) }));
    const teams = Array.from({ length: 20 }, (_, at) => policy(`team-${at}`));
    await served.changeUsers(...teams, policy("chief", { StringEquals: { "aws:username": "sso=ada-id" } }));
    const { endpoint } = served.s3.gateway;
    const session = await assume(endpoint, provider.token({ sub: "ada-id", preferred_username: "<i>ada</i>" }));
    await using browser = await TestBrowser.start();
    const page = await browser.open(new URL(served.link).host, "", { shows: "form" });
    const press = (name) => page.getByRole("button", { name, exact: true }).click();
    const inspect = async () => {
      for (const width of [390, 1280]) {
        await page.setViewportSize({ width, height: 800 });
        expect([await isTooWide(page), await flawsOf(page)]).toEqual([false, []]);
        for (const dialog of await page.getByRole("dialog").all())
          expect(
            await dialog.evaluate((one) => [one.scrollWidth - one.clientWidth, one.scrollHeight - one.clientHeight]),
          ).toEqual([0, 0]);
      }
    };

    provider.person = { sub: "guest-id", policy: "guests" };
    await press("Continue with single sign-on");
    await page.getByRole("alert").getByText("Your account has no access here").waitFor();
    expect(await page.locator("body").innerText()).not.toContain("guest-id");
    await page.getByText("Details").click();
    expect(await page.locator("body").innerText()).toContain('sub "guest-id"');
    await inspect();

    await page.getByLabel("Access key").fill(ROOT_KEY.accessKey);
    await page.getByLabel("Secret key").fill(ROOT_KEY.secretKey);
    await page.keyboard.press("Enter");
    await page.getByText("only one copy and no backup").waitFor();
    expect(await page.locator("body").innerText()).not.toContain("All well");

    await page.goto(`${served.link}/#/files/home`);
    await press("Access to home");
    await page.getByRole("row", { name: /^<i>ada<\/i> sso=ada-id.* Yes No No No$/ }).waitFor();
    const titles = await page.locator(".reach bdi").allInnerTexts();
    expect([titles.includes("team-7"), new Set(titles).size]).toEqual([true, titles.length]);
    await inspect();
    await press("Close");

    await page.goto(`${served.link}/#/users`);
    await page.getByRole("row", { name: /<i>ada<\/i>.*sso=ada-id/ }).waitFor();
    await inspect();
    expect(await tryKey(endpoint, session)).toBe("ok");
    await press("Revoke the sessions of sso=ada-id");
    await press("Revoke");
    await page.getByText("revoked today").waitFor();
    expect(await tryKey(endpoint, session)).toBe("InvalidToken");
  },
);
