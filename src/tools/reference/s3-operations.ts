/** The operations of S3: those in the gateway's table, and the others that Amazon's SDK knows. */
import * as sdk from "@aws-sdk/client-s3";
import { OPERATIONS } from "../../s3/gateway/operations.ts";
import { type Block, code, markdownTable, wrap } from "../markdown.ts";

export function s3OperationsPage(): readonly Block[] {
  const all = Object.keys(sdk).flatMap((name) => /^([A-Z]\w+)Command$/.exec(name)?.[1] ?? []);
  const refused = all.filter((name) => !(name in OPERATIONS)).sort();
  const isFixed = (name: string) => name.startsWith("Get") && refused.includes(name.replace("Get", "Put"));
  const rows = Object.entries(OPERATIONS)
    .filter(([name]) => !isFixed(name))
    .map(([name, { route, query = [], headers = [] }]) => [
      name,
      code(route.replace(" from", "")),
      [...query, ...headers].map((word) => code(word.endsWith("-") ? `${word}*` : word)).join(", "),
    ]);
  return [
    ["# S3 operations"],
    wrap(`A gateway honours a request in full, or refuses it. It also takes presigned URLs, uploads from forms and CORS
      preflights. [s3.md](../guides/s3.md) says how to use it.`),
    ["## Served"],
    markdownTable(["operation", "request", "parameters and headers that it takes"], rows),
    ["## Served with a fixed answer"],
    wrap(`These settings cannot be changed, so every bucket answers as one that has never had them:
      ${Object.keys(OPERATIONS).filter(isFixed).join(", ")}.`),
    ["## Refused"],
    wrap(`These get 501: ${refused.join(", ")}.`),
  ];
}
