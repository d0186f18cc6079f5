/** Share links that are made and opened in a real browser, through the manual's nginx with HTTPS. */
import { expect, test } from "bun:test";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { BROWSER, flawsOf, TestBrowser } from "../../frontends/console/browser.ts";
import { scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";
import { manualBlock, PROXIES } from "../proxies.ts";

const NAME = "a +ü%2F #1.txt";

for (const isKnown of [true, false])
  test.if(LONG && BROWSER !== undefined)(
    `a link works behind HTTPS, ${isKnown ? "with" : "without"} MINIO_SERVER_URL`,
    async () => {
      using dir = scratch();
      const [port, consolePort] = [await freePort(), await freePort()];
      // Chromium resolves these names to loopback by itself.
      const [s3, web] = ["s3", "console"].map((name) => `https://${name}.test.localhost:${port}`);
      const flags = ["--console-port", `${consolePort}`, "--bucket", "photos", "--trusted-proxy", "127.0.0.1"];
      const variables = { MINIO_BROWSER: "on", ...(isKnown && { MINIO_SERVER_URL: s3 }) };
      await using server = await launch(`${dir.path}/data`, flags, undefined, variables);
      await server.ready;
      await Bun.$`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -out example.crt -keyout example.key`
        .cwd(dir.path)
        .quiet();
      const config = manualBlock("nginx")
        .replaceAll("/etc/tls", dir.path)
        .replaceAll("example.com", "test.localhost")
        .replace("http://127.0.0.1:9000", server.endpoint)
        .replace("127.0.0.1:9001", `127.0.0.1:${consolePort}`);
      await using proxy = Bun.spawn(PROXIES.nginx(config, dir.path, port), { env: { HOME: dir.path } });
      endWithThisProcess(proxy);
      const ready = () => fetch(`https://127.0.0.1:${port}/minio/health/ready`, { tls: { rejectUnauthorized: false } });
      await until(async () => (await ready().catch(() => undefined))?.ok === true, "the proxy answers");

      await using browser = await TestBrowser.start();
      const page = await browser.open(web, "files/photos", { shows: "form" });
      const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
      await page.getByLabel("Access key").fill(ROOT_KEY.accessKey);
      await page.getByLabel("Secret key").fill(ROOT_KEY.secretKey);
      await press("Sign in");
      const file = { name: NAME, mimeType: "text/plain", buffer: Buffer.from("grüße") };
      await page.getByLabel("Upload", { exact: true }).first().setInputFiles(file);
      await page.getByRole("link", { name: NAME }).first().click();
      await press("Share");
      const field = page.getByLabel("S3 endpoint");
      expect(await field.inputValue()).toBe(isKnown ? s3 : "");
      if (!isKnown) {
        const mistakes = {
          "localhost:9000": "must begin with",
          [web]: "address of the web console",
          [`${s3}/photos`]: "without a bucket",
        };
        for (const [typed, reason] of Object.entries(mistakes)) {
          await field.fill(typed);
          await press("Create link");
          await page.getByRole("alert").getByText(reason).waitFor();
        }
        await field.fill(`${s3}/`);
      }
      await press("Create link");
      const link = (await page.getByRole("link", { name: "Open link" }).getAttribute("href")) ?? "";
      expect([new URL(link).origin, await flawsOf(page)]).toEqual([s3, []]);
      await page.goto(`${web}/#/connect`);
      await page.getByText(`export AWS_ENDPOINT_URL=${s3}`).waitFor();

      await page.context().clearCookies();
      expect((await page.goto(link))?.status()).toBe(200);
      expect(await page.locator("body").innerText()).toBe("grüße");
      expect((await page.goto(link.replace(/\?.*/, "")))?.status()).toBe(403);
    },
  );
