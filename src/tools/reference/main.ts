/** `npm run docs`: writes the pages under docs/reference. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../repository.ts";
import { referencePages } from "./pages.ts";

for (const [file, text] of await referencePages()) writeFileSync(join(ROOT, file), text);
