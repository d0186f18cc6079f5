/** A user signs in to the web console in a real browser, through a reverse proxy that serves it under a sub-path. */
import { expect, test } from "bun:test";
import { FAILURES_PER_KEY } from "../../../src/frontends/iam/sign-in-limit.ts";
import { setUserEnabled } from "../../../src/frontends/iam/users/changes.ts";
import { BROWSER, flawsOf, isTooWide, TestBrowser } from "../../frontends/console/browser.ts";
import { allow, SharedConsole, secretOf, userWith } from "../../frontends/console/shared-console.ts";
import { LONG } from "../../support/long.ts";

const PREFIX = "/tools/qdfs";

/** Removes the prefix and keeps the Host header, as the manual asks. `outside` collects the requests without the prefix. */
function proxyTo(link: string, outside: string[]) {
  return Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      const { pathname, search } = new URL(request.url);
      if (!pathname.startsWith(`${PREFIX}/`)) {
        outside.push(pathname);
        return new Response("", { status: 404 });
      }
      const { method, headers } = request;
      const body = request.body === null ? undefined : await request.bytes();
      return await fetch(link + pathname.slice(PREFIX.length) + search, { method, headers, body, decompress: false });
    },
  });
}

test.if(LONG && BROWSER !== undefined)(
  "a user works under a sub-path, sees no cluster, and is signed out with its key",
  async () => {
    await using served = await SharedConsole.start("open");
    for (const bucket of ["photos", "payroll"]) await served.buckets.create(bucket, "test");
    await served.s3.client.put("/photos/cat.txt", Buffer.from("miaow"));
    await served.changeUsers(userWith("anna", allow(["*"], ["photos", "photos/*"])));
    const outside: string[] = [];
    await using proxy = proxyTo(served.link, outside);
    await using browser = await TestBrowser.start();
    const page = await browser.open(`127.0.0.1:${proxy.port}${PREFIX}`, "nodes", { shows: "form", width: 390 });
    const failed: string[] = [];
    expect(await flawsOf(page)).toEqual([]);

    await page.getByLabel("Access key").fill("anna");
    await page.getByLabel("Secret key").fill("wrong");
    await page.keyboard.press("Enter");
    await page.getByText("The access key or the secret key is wrong.").waitFor();
    await page.getByLabel("Secret key").fill(secretOf("anna"));
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Sign out" }).waitFor();
    page.on("response", (response) => void (response.ok() || failed.push(response.url())));

    await page.getByRole("link", { name: "photos" }).first().click();
    await page.getByRole("link", { name: "cat.txt" }).first().click();
    await page.getByText("miaow").waitFor();
    const links = await page.getByRole("navigation", { name: "Views" }).getByRole("link").allInnerTexts();
    expect(links).toContain("Files");
    for (const view of ["Overview", "Nodes", "Activity", "Quorum", "Users"]) expect(links).not.toContain(view);
    expect(await page.locator("body").innerText()).not.toMatch(/payroll|dn-1|Explain/);
    expect([await flawsOf(page), await isTooWide(page)]).toEqual([[], false]);
    expect(await page.evaluate("[...document.fonts].some(({ status }) => status === 'loaded')")).toBe(true);
    expect((await page.context().cookies()).map(({ path }) => path)).toEqual([`${PREFIX}/api`]);
    expect([failed, outside]).toEqual([[], []]);

    await served.changeUsers(setUserEnabled("anna", false));
    await page.getByLabel("Secret key").waitFor();
    await Bun.sleep(3_000); // With a session, the page polls once a second.
    expect(failed.filter((url) => url.includes("api/session"))).toHaveLength(1);

    await page.getByLabel("Access key").fill("somebody");
    await page.getByLabel("Secret key").fill("wrong");
    const statuses: number[] = [];
    while (statuses.length <= FAILURES_PER_KEY) {
      const [answer] = await Promise.all([
        page.waitForResponse(/sign-in/),
        page.getByRole("button", { name: "Sign in", exact: true }).click(),
      ]);
      statuses.push(answer.status());
    }
    expect(statuses.slice(0, -1)).not.toContain(statuses.at(-1));
    await page.getByText(/too many/i).waitFor();
  },
);
