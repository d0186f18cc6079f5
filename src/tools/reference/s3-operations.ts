/** The operations of S3: those in the gateway's table, and the others that Amazon's SDK knows. */
import * as sdk from "@aws-sdk/client-s3";
import { OPERATIONS } from "../../frontends/s3/gateway/operations.ts";
import { type Block, code, markdownTable, wrap } from "../markdown.ts";

const [GET, PUT] = [OPERATIONS.GetObject, OPERATIONS.PutObject];
const OF_UPLOAD = OPERATIONS.CreateMultipartUpload?.headers ?? [];

/** Parameters and headers that several operations take together. */
const GROUPS: readonly (readonly [name: string, words: readonly string[]])[] = [
  ["read options", [...(GET?.query ?? []), ...(GET?.headers ?? [])]],
  ["write options", OF_UPLOAD.filter((header) => PUT?.headers?.includes(header))],
  ["checksums", (PUT?.headers ?? []).filter((header) => header.startsWith("x-amz-checksum-") && !OF_UPLOAD.includes(header))],
];

const shown = (word: string): string => code(word.endsWith("-") ? `${word}*` : word);

function withGroups(words: readonly string[]): string {
  const groups = GROUPS.filter(([, members]) => members.every((word) => words.includes(word)));
  const rest = words.filter((word) => !groups.some(([, members]) => members.includes(word)));
  return [...groups.map(([name]) => name), ...rest.map(shown)].join(", ");
}

export function s3OperationsPage(): readonly Block[] {
  const all = Object.keys(sdk).flatMap((name) => /^([A-Z]\w+)Command$/.exec(name)?.[1] ?? []);
  const refused = all.filter((name) => !(name in OPERATIONS)).sort();
  const isFixed = (name: string) => name.startsWith("Get") && refused.includes(name.replace("Get", "Put"));
  const rows = Object.entries(OPERATIONS)
    .filter(([name]) => !isFixed(name))
    .map(([name, { route, query = [], headers = [] }]) => [
      name,
      code(route.replace(" from", "")),
      withGroups([...query, ...headers]),
    ]);
  return [
    ["# S3 operations"],
    wrap(`This page lists the operations of the S3 API that a gateway supports, and those that it refuses. A gateway also
      accepts presigned URLs, uploads from HTML forms and CORS preflight requests. [S3 compatibility](s3-compatibility.md)
      lists the differences from Amazon S3.`),
    ["## Served"],
    markdownTable(["operation", "request", "parameters and headers that it takes"], rows),
    GROUPS.flatMap(([name, words]) => wrap(`* The ${name} are ${words.map(shown).join(", ")}.`)),
    ["## Served with a fixed answer"],
    wrap(`These operations read settings that cannot be changed in qdfs. They answer as if the setting had never been made:
      ${Object.keys(OPERATIONS).filter(isFixed).join(", ")}.`),
    ["## Refused"],
    wrap(`These operations fail with the status 501 (Not Implemented): ${refused.join(", ")}.`),
  ];
}
