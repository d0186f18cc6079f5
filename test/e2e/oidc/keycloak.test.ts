/** Follows the guide to single sign-on with a real Keycloak, behind nginx with TLS. Each test goes on from the one before. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { ROOT } from "../../../src/tools/repository.ts";
import { BROWSER, flawsOf, isTooWide, TestBrowser } from "../../frontends/console/browser.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { RunningProcess } from "../../install/shell.ts";
import { readLines, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { PROXIES } from "../proxies.ts";
import { TypedDocument } from "../typed.ts";
import { accessToken, CLIENT_SECRET, PASSWORD, startKeycloak } from "./keycloak.ts";

const GUIDE = "docs/guides/single-sign-on.md";
const [port, keycloakPort, s3Port, consolePort] = [await freePort(), await freePort(), await freePort(), await freePort()];

function expectInGuide(output: string): void {
  const flat = (text: string): string => text.trim().replaceAll(/\s+/g, "");
  const pages = [GUIDE, "docs/reference/single-sign-on.md"].map((page) => readFileSync(join(ROOT, page), "utf8"));
  const blocks = pages.join("\n").matchAll(/^```text\n(.*?)^```$/gms);
  expect([...blocks].map(([, block]) => flat(block))).toContain(flat(output));
}

describe.if(LONG && BROWSER !== undefined)("single sign-on with Keycloak", () => {
  const started = new AsyncDisposableStack();
  // The provider is another site than the console, so the browser withholds strict cookies when it comes back.
  const [auth, s3, web, tools] = ["127.0.0.1", "localhost", "console.localhost", "tools.localhost"].map(
    (host) => `https://${host}:${port}`,
  );
  let dir: string;
  let certificate: string;
  let guide: TypedDocument;
  let keycloak: RunningProcess;
  let browser: TestBrowser;
  let anna: Page;
  let link: string;

  const trusting = () => `export AWS_CA_BUNDLE=${certificate} SSL_CERT_FILE=${certificate} AWS_EC2_METADATA_DISABLED=true`;
  const request = (url: string, options?: RequestInit) => fetch(url, { ...options, tls: { ca: readFileSync(certificate) } });
  const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();

  async function signIn(name: string, at: string, place = ""): Promise<Page> {
    const page = await browser.open(at, place, { shows: ".sign-in" });
    await press(page, "Continue with Keycloak");
    await page.locator("#username").fill(name);
    await page.locator("#password").fill(PASSWORD);
    await page.locator("#kc-login").click();
    await page.locator("nav, .sign-in").first().waitFor();
    return page;
  }

  beforeAll(async () => {
    await installClients();
    dir = started.use(scratch()).path;
    certificate = join(dir, "example.crt");
    guide = started.use(await TypedDocument.open(GUIDE));
    mkdirSync(join(dir, "certs/CAs"), { recursive: true });
    await guide.run(`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -out ${certificate} -keyout ${dir}/example.key \\
      -addext subjectAltName=DNS:localhost,IP:127.0.0.1; cp ${certificate} ${dir}/certs/CAs`);
    await using proxyGuide = await TypedDocument.open("docs/operations/gateways.md");
    const servers = proxyGuide.program("nginx");
    const ofKeycloak = servers
      .slice(0, servers.indexOf("\n}") + 2)
      .replace(/server_name .*/, "server_name 127.0.0.1;")
      .replace(":9000", `:${keycloakPort}`);
    const config = `${ofKeycloak}\n${servers}`
      .replaceAll("/etc/tls", dir)
      .replaceAll(/(s3\.)?example\.com/g, "localhost")
      .replace(":9000", `:${s3Port}`)
      .replaceAll(":9001", `:${consolePort}`);
    started.use(new RunningProcess(PROXIES.nginx(config, dir, port)));

    // qdfs starts while its provider is still down.
    await guide.write("client-secret", `${CLIENT_SECRET}\n`);
    await guide.type("provider", { "https://auth.example.com": auth });
    await guide.type("server", {
      "/data": `./data --port 7000 --certs-dir ${dir}/certs --access-log ${dir}/access.log`,
      ":9000": `:${s3Port} --console-port ${consolePort}`,
      "https://s3.example.com": s3,
    });
    await guide.type("policy");
    const redirectUris = [`${web}/oauth_callback`, `${tools}/console/oauth_callback`];
    keycloak = started.use(await startKeycloak({ dir, port: keycloakPort, url: auth, redirectUris }));
    browser = started.use(await TestBrowser.start());
  });

  afterAll(() => started.disposeAsync());

  test("a person signs in, returns to the view that was open, and uploads and shares a file", async () => {
    anna = await signIn("anna", web, "files/home/anna");
    expect(anna.url()).toBe(`${web}/#/files/home/anna`);
    expect(await anna.locator(".account span").innerText()).toContain("anna");
    expect(await anna.context().cookies(`${web}/api/`)).toMatchObject([{ secure: true, httpOnly: true, sameSite: "Strict" }]);
    await anna
      .getByLabel("Upload", { exact: true })
      .first()
      .setInputFiles({ name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("hello") });
    await anna.getByRole("link", { name: "a.txt" }).first().click();
    await press(anna, "Share");
    await anna.getByLabel("S3 endpoint").fill(s3); // The page offers no loopback address under another name.
    await press(anna, "Create link");
    link = await anna.getByRole("link", { name: "Open link" }).getAttribute("href");
    expect(await (await request(link)).text()).toBe("hello");
    expect(await anna.evaluate('fetch("api/files?path=/home/boss").then((answer) => answer.json())')).toMatchObject({
      code: "ACCESS_DENIED",
    });
  });

  test("the configurations under Connect work with a temporary key", async () => {
    await anna.goto(`${web}/#/connect`);
    await press(anna, "Create temporary key");
    for (const client of ["aws", "rclone", "mc"]) {
      await press(anna, client);
      const text = await anna.locator(".connect code").last().innerText();
      // rclone refuses to start with AWS_CA_BUNDLE.
      expect(await guide.run(`${trusting()}\n${client === "rclone" ? "unset AWS_CA_BUNDLE" : ""}\n${text}`)).toMatch(/a\.txt/);
    }
    expect([await flawsOf(anna), await isTooWide(anna)]).toEqual([[], false]);
  });

  test("a manager signs in and out under a sub-path", async () => {
    const page = await signIn("boss", `${tools}/console`, "users");
    await page.getByRole("heading", { name: "Users", level: 1 }).waitFor();
    await press(page, "Sign out");
    await page.locator(".sign-in").waitFor();
    expect(await page.context().cookies(`${tools}/console/api/`)).toEqual([]);
    await press(page, "Sign out of Keycloak");
    await page.locator("#kc-logout").click();
    await page.getByRole("heading", { name: "You are logged out" }).waitFor();
    await page.goto(`${tools}/console/`);
    await press(page, "Continue with Keycloak");
    await page.locator("#username").waitFor();
  });

  test("a person without a policy is told why", async () => {
    const page = await signIn("guest", web);
    await page.getByRole("alert").getByText("Your account has no access here").waitFor();
    await page.getByText("Details").click();
    const refusal = await page.locator("details small").innerText();
    expect(await flawsOf(page)).toEqual([]);
    expectInGuide(refusal.replace(auth, "https://auth.example.com"));
  });

  test("the AWS CLI uses an access token, which is not logged", async () => {
    const token = await accessToken(keycloakPort, "qdfs");
    await guide.write("token", token);
    expectInGuide(await guide.type("program", { "https://s3.example.com": s3, "aws sts": `${trusting()}; aws sts` }));
    const log = () => readFileSync(join(dir, "access.log"), "utf8");
    await until(() => log().includes("GetCallerIdentity"), "the requests are logged");
    expect(log()).not.toContain(token.slice(0, 40));
  });

  test("boto3 and the JavaScript SDK renew their credentials from the token file", async () => {
    const file = join(dir, "token");
    const env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("AWS_"))),
      AWS_CONFIG_FILE: "/dev/null",
      AWS_SHARED_CREDENTIALS_FILE: "/dev/null",
      AWS_EC2_METADATA_DISABLED: "true",
      AWS_WEB_IDENTITY_TOKEN_FILE: file,
      AWS_ROLE_ARN: "arn:aws:iam::qdfs:role/sso",
      AWS_ENDPOINT_URL: s3,
      AWS_REGION: "us-east-1",
      AWS_DEFAULT_REGION: "us-east-1",
      NODE_NO_WARNINGS: "1",
      AWS_CA_BUNDLE: certificate,
      NODE_EXTRA_CA_CERTS: certificate,
    };
    const programs = ["uv run -q uploader.py", "node uploader.mjs"].map((command) => {
      const child = started.use(Bun.spawn(command.split(" "), { cwd: import.meta.dir, env, stdin: "pipe" }));
      endWithThisProcess(child);
      const lines: string[] = [];
      void readLines(child.stdout, (line) => lines.push(line));
      return { child, lines };
    });
    const expectLine = async (line: string): Promise<void> => {
      await until(() => programs.every(({ child, lines }) => lines.includes(line) || child.exitCode !== null), line);
      expect(programs.map(({ lines }) => lines.at(-1))).toEqual([line, line]);
    };
    const upload = async (key: string, token: string): Promise<void> => {
      writeFileSync(file, token);
      for (const { child } of programs) child.stdin.write(`${key}\n`);
      await expectLine(key);
    };
    await expectLine("ready");
    const token = await accessToken(keycloakPort, "short-lived");
    // These credentials end together with the first ones of the programs.
    const body = new URLSearchParams({ Action: "AssumeRoleWithWebIdentity", Version: "2011-06-15", WebIdentityToken: token });
    const answer = await (await request(s3, { method: "POST", body })).text();
    const [accessKeyId, secretAccessKey, sessionToken] = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(
      (name) => new RegExp(`<${name}>([^<]+)`).exec(answer)[1],
    );
    const probe = Bun.S3Client.presign("anna/first", {
      endpoint: s3,
      region: "us-east-1",
      bucket: "home",
      accessKeyId,
      secretAccessKey,
      sessionToken,
    });
    await upload("anna/first", token);
    // As the guide says, boto3 exchanges a short token before every request.
    programs[0].child.stdin.write("anna/again\nanna/again\n");
    const keysOfBoto = () =>
      readFileSync(join(dir, "access.log"), "utf8")
        .split("\n")
        .flatMap((line) => (line.includes("anna/again") && /QDFT\w+/.exec(line)?.[0]) || []);
    await until(() => keysOfBoto().length === 2, "both uploads are in the access log");
    expect(new Set(keysOfBoto()).size).toBe(2);
    await until(async () => (await (await request(probe)).text()).includes("ExpiredToken"), "the first credentials expire");
    await upload("anna/second", await accessToken(keycloakPort, "short-lived"));
  });

  test("a session and its link outlast the provider, and end when they are revoked", async () => {
    await keycloak.stop();
    await anna.reload();
    await anna.locator("nav").first().waitFor();
    await guide.type("find");
    expect((await request(link)).ok).toBe(true);
    const output = await guide.type("revoke");
    expect((await request(link)).ok).toBe(false);
    await anna.getByRole("button", { name: "Continue with Keycloak" }).waitFor();
    expectInGuide(output);
    expect(guide.left).toEqual(["chart"]); // helm.test.ts runs it
  });
});
