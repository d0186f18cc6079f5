/** `npm run picture`: takes the README's screenshot of the object browser, from a real cluster with sample files. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { VERSION } from "../core/base/version.ts";
import { LocalCluster } from "./local-cluster.ts";
import { BINARY, ROOT } from "./repository.ts";

const SIZES_KIB = {
  "contracts/lease.pdf": 1_840,
  "photos/harbour.jpg": 24_700,
  "press-kit/logo.png": 312,
  "budget.xlsx": 86,
  "interview.mp3": 7_420,
  "launch.mp4": 41_300,
  "report.pdf": 2_260,
  "settings.yaml": 3,
  "website.tar.gz": 12_900,
};

function poster(sky: string): string {
  return `<svg xmlns="http://www.w3.org/2000/svg" width="800" height="340">
  <path fill="${sky}" d="M0 0h800v340H0z"/>
  <circle fill="#f29e4c" cx="560" cy="120" r="62"/>
  <path fill="#8fbfc9" d="M0 200 130 90l110 90 90-60 150 110 170-90 150 80v120H0z"/>
  <path fill="#3d8ba0" d="m0 270 210-100 170 100 130-60 170 70 120-40v100H0z"/>
  <path fill="#12495a" d="M0 290q200-40 400 10t400-10v50H0z"/>
</svg>`;
}

await using cluster = await LocalCluster.start({ binary: process.env.QDFS_BIN ?? BINARY });
await using browser = await chromium.launch({ executablePath: Bun.which("chromium") ?? undefined });
const origin = `http://${cluster.supernode.ready.http}`;

async function send(method: string, call: string, body: string | Uint8Array = "{}"): Promise<void> {
  const response = await fetch(`${origin}/api/${call}`, { method, body, headers: { origin } });
  if (!response.ok) throw new Error(`${call} failed: ${await response.text()}`);
}

await send("POST", "create-bucket?name=marketing");
for (const [name, kib] of Object.entries(SIZES_KIB))
  await send("PUT", `content?path=/marketing/${name}`, new Uint8Array(kib * 1_024));
for (const sky of ["#dff1f7", "#fde9cf"])
  await send("PUT", "content?path=/marketing/poster.svg&type=image/svg%2Bxml", poster(sky));
await send("POST", "tags?path=/marketing/poster.svg&current=2", JSON.stringify([["campaign", "spring"]]));

const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, colorScheme: "light" });
await page.goto(`${origin}/#/file/marketing/poster.svg`);
for (const text of ["2 versions", "312 KiB", "3 of 3"]) await page.getByText(text, { exact: true }).first().waitFor();
await page.evaluate('document.querySelector("img.preview").decode()');
const screenshot = await page.screenshot();

// The picture shows the version, so its name has the version too, and a test fails if that is not the current one.
const [picture, readme] = [`docs/pictures/console-${VERSION}.png`, join(ROOT, "README.md")];
const text = readFileSync(readme, "utf8").replace(/docs\/pictures\/console-[^)]+/, (previous) => {
  rmSync(join(ROOT, previous), { force: true });
  return picture;
});
writeFileSync(join(ROOT, picture), screenshot);
writeFileSync(readme, text);
