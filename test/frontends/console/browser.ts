/** A real browser, for tests of the page. */

import { readFileSync } from "node:fs";
import { type Browser, chromium, firefox, type Page } from "playwright-core";
import { MUST_NOT_SKIP } from "../../support/long.ts";
import { HANG_MS } from "../../support/patience.ts";

const CHROMIUM = ["chromium", "chromium-browser", "google-chrome"];
/**
 * The names of each browser's executable. The first is also the name of Debian's package. Chromium's headless shell renders pages
 * as the whole browser does, and opens one in a quarter of the CPU time. It has no PDF viewer.
 */
const PROGRAMS = {
  "headless Chromium": ["chromium-headless-shell", ...CHROMIUM],
  Chromium: CHROMIUM,
  Firefox: ["firefox-esr", "firefox"],
};
type Engine = keyof typeof PROGRAMS;

export const BROWSER = findBrowser("headless Chromium");

/**
 * The path of a browser; undefined: there is none, so tests that need one are skipped, and a line says so. Automatic runs install
 * Debian's, and fail without it.
 */
export function findBrowser(engine: Engine): string | undefined {
  const [debianPackage] = PROGRAMS[engine];
  const find = () => PROGRAMS[engine].map((program) => Bun.which(program)).find((path) => path !== null);
  const found = find();
  if (found !== undefined) return found;
  if (!MUST_NOT_SKIP) {
    process.stderr.write(`NOT TESTED: the web console in ${engine}. To install it: apt-get install ${debianPackage}\n`);
    return undefined;
  }
  const install = `apt-get update && apt-get install -y --no-install-recommends ${debianPackage}`;
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  // Other tests may be installing something, and apt fails rather than waits.
  const { stderr } = Bun.spawnSync(["flock", "/var/lib/apt", "sh", "-c", install], { env });
  const installed = find();
  if (installed === undefined) throw new Error(`${engine} could not be installed: ${stderr.toString().slice(-1_000)}`);
  return installed;
}

/** Otherwise Chromium looks for its maker's servers. */
const QUIET = ["--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync"];

export interface Look {
  readonly width?: number;
  readonly colours?: "light" | "dark";
  readonly timeZone?: string;
  /** The part of the address behind `?`. */
  readonly search?: string;
  /** The element that shows that the page has loaded. */
  readonly shows?: string;
}

/** Opens pages, and notes everything that browsers complain about. */
export class TestBrowser implements AsyncDisposable {
  readonly #browser: Browser;
  readonly complaints: string[] = [];

  private constructor(browser: Browser) {
    this.#browser = browser;
  }

  static async start(engine: Engine = "headless Chromium"): Promise<TestBrowser> {
    const env = { ...process.env, LC_ALL: "C.UTF-8" }; // otherwise it may not find files with names such as é.txt
    const executablePath = findBrowser(engine) ?? "";
    if (engine === "Firefox") {
      // This channel drives an ordinary Firefox through WebDriver BiDi. Without DNS, it cannot look for its maker's servers.
      const firefoxUserPrefs = { "network.dns.disabled": true, "network.proxy.type": 0 };
      return new TestBrowser(await firefox.launch({ channel: "moz-firefox", executablePath, firefoxUserPrefs, env }));
    }
    return new TestBrowser(await chromium.launch({ executablePath, args: ["--disable-gpu", ...QUIET], env }));
  }

  /** `http`: the address of a server, or an HTTPS URL. `place`: the part of the address behind `#/`. */
  async open(
    http: string,
    place = "",
    { width = 1280, colours = "light", timeZone, search = "", shows = "nav" }: Look = {},
  ): Promise<Page> {
    const isHttps = http.startsWith("https:");
    const context = await this.#browser.newContext({
      viewport: { width, height: 800 },
      colorScheme: colours,
      timezoneId: timeZone,
      ...(isHttps && { ignoreHTTPSErrors: true }),
    });
    // By default, Playwright gives each step 30 seconds, which a slow machine exceeds.
    context.setDefaultTimeout(HANG_MS);
    const page = await context.newPage();
    const complain = (what: string): void => void this.complaints.push(`#/${place}: ${what}`);
    page.on("pageerror", ({ message }) => complain(message));
    page.on("console", (message) => {
      if (["error", "warning"].includes(message.type())) complain(`${message.text()} (${message.location().url})`);
    });
    await page.goto(`${isHttps ? "" : "http://"}${http}/${search}#/${place}`);
    await page.locator(shows).first().waitFor();
    return page;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
  }
}

const AXE = readFileSync(require.resolve("axe-core/axe.min.js"), "utf8");

interface Violation {
  readonly id: string;
  readonly nodes: readonly { readonly html: string; readonly failureSummary?: string }[];
}

/** What axe-core finds wrong with a page: what people could not see, reach or understand. */
export async function flawsOf(page: Page): Promise<readonly string[]> {
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(AXE);
  const problems: readonly Violation[] = await page.evaluate("axe.run().then(({ violations }) => violations)");
  return problems.flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`));
}

/** Whether something is wider than the screen. */
export async function isTooWide(page: Page): Promise<boolean> {
  return await page.evaluate("document.documentElement.scrollWidth > document.documentElement.clientWidth");
}

/** The steps of somebody who moves between the views of a page, and reads them. */
export function reader(page: Page) {
  return {
    open: (place: string) => page.goto(page.url().replace(/#.*/, `#/${place}`)),
    see: (text: string | RegExp) => page.locator("main").getByText(text).first().waitFor(),
    press: (name: string) => page.getByRole("button", { name, exact: true }).click(),
    text: () => page.locator("main").innerText(),
  };
}
