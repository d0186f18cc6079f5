/** The web console of three machines, through the manual's nginx with HTTPS, while first one machine fails and then two. */
import { expect, test } from "bun:test";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { BROWSER, flawsOf, reader, TestBrowser } from "../../frontends/console/browser.ts";
import { scratch, until } from "../../support/harness.ts";
import { ROOT_KEY, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { manualBlock, PROXIES } from "../proxies.ts";

test.if(WITH_MACHINES && BROWSER !== undefined)("behind HTTPS, the diagnosis is reached while files cannot be read", async () => {
  await using network = await TestNetwork.create(3);
  await network.startAll(network.list(3));
  const [first, second, third] = network.machines;
  await first.ok(["put", "-", "/notes/a.txt"], { stdin: "one" });

  using dir = scratch();
  const port = await freePort();
  await Bun.$`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -out example.crt -keyout example.key`
    .cwd(dir.path)
    .quiet();
  const config = manualBlock("nginx")
    .replaceAll("/etc/tls", dir.path)
    .replaceAll("example.com", "test.localhost")
    .replace("http://127.0.0.1:9000", first.s3)
    .replace("http://127.0.0.1:9001", first.console);
  await using proxy = Bun.spawn(PROXIES.nginx(config, dir.path, port), { env: { HOME: dir.path } });
  endWithThisProcess(proxy);
  const ready = () => fetch(`https://127.0.0.1:${port}/minio/health/ready`, { tls: { rejectUnauthorized: false } });
  await until(async () => (await ready().catch(() => undefined))?.ok === true, "the proxy answers");

  await using browser = await TestBrowser.start();
  const signIn = async (place: string) => {
    const page = await browser.open(`https://console.test.localhost:${port}`, place, { shows: "form" });
    await page.getByLabel("Access key").fill(ROOT_KEY.accessKey);
    await page.getByLabel("Secret key").fill(ROOT_KEY.secretKey);
    await reader(page).press("Sign in");
    return page;
  };
  const page = await signIn("");
  await reader(page).see("1 machine may fail");
  await third.crash();
  await reader(page).see(/^All files can be read and written, but .*node3/);
  await page.getByRole("link", { name: "Nodes 1 down" }).waitFor();

  await second.crash();
  await page.locator(".rail").getByText("Stopped", { exact: true }).waitFor();
  expect(await flawsOf(page)).toEqual([]);

  // Whoever is called now has not signed in yet.
  const later = await signIn("file/notes/a.txt");
  const link = later.getByRole("link", { name: "Explain a get or a put" });
  await link.waitFor();
  await link.click();
  await reader(later).see("This get failed.");
  // Of three replicas, one has a mark for the time of its answer.
  expect([await later.locator(".lane").count(), await later.locator(".lane b").count()]).toEqual([3, 1]);
});
