/** Finds the surface of the working tree by using its executable and its library from outside. */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import protobuf from "protobufjs";
import type { LocalCluster } from "../../src/tools/local-cluster.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { runCommand } from "../../src/tools/run-command.ts";
import { builtBinary, startCluster } from "../support/harness.ts";
import { until } from "../support/patience.ts";
import { S3Gateway } from "../support/s3-gateway.ts";
import { emptySurface, fieldsOf, type Surface } from "./surface.ts";
import { removeChunks, Tour } from "./tour.ts";

type Help = (...words: string[]) => Promise<string>;

/** `help` is a cheaper way to get the output of `qdfs help WORDS` than starting the executable for each page. */
export async function survey(help?: Help): Promise<Surface> {
  const binary = builtBinary();
  const surface = emptySurface();
  await surveyHelp(surface, help ?? (async (...words) => (await runCommand(binary, ["help", ...words])).stdout.toString()));
  surveyProto(surface);
  await using cluster = await startCluster({ binary });
  const tour = new Tour(surface, cluster);
  await tour.files();
  await tour.operation();
  await surveyLibrary(surface, cluster);
  await surveyServers(surface, cluster);
  await surveyGateway(surface, cluster, tour);
  await tour.users();
  await tour.backups();
  await tour.tools();
  await tour.shrinking();
  await using secure = await startCluster({ binary, nodes: 1, quorum: "n=1,w=1,r=1", superFlags: ["--secure"] });
  await new Tour(surface, secure).security();
  return surface;
}

async function surveyHelp({ commands, flags, "exit-codes": exits }: Surface, help: Help): Promise<void> {
  for (const [, name] of (await help()).matchAll(/^ {2}([a-z][a-z\d-]*) {2}/gm)) {
    const text = await help(name);
    commands.add(text.startsWith(`qdfs ${name}:`) ? name : `help ${name}`);
    const noteFlags = (owner: string, from: string) => {
      for (const [, names, value] of from.matchAll(/^ {2}(-[\w,-]+)( \S)?/gm))
        for (const flag of names.split(",")) flags.add(`${owner} ${flag}${value === undefined ? "" : " VALUE"}`);
    };
    noteFlags(name, text);
    for (const [, subcommand] of (/^Subcommands\n(.*?)\n\n/ms.exec(text)?.[1] ?? "").matchAll(/^ {2}(\S+)/gm)) {
      const own = await help(name, subcommand);
      commands.add(`${name} ${subcommand}`);
      noteFlags(`${name} ${subcommand}`, own);
    }
  }
  let exit = "";
  for (const [, number, code] of (await help("exit-codes")).matchAll(/^ +(\d*) +([A-Z][A-Z_]+) /gm)) {
    exit = number || exit;
    exits.add(`${code}: ${exit}`);
  }
}

function surveyProto({ proto }: Surface): void {
  const all = new protobuf.Root();
  for (const file of new Bun.Glob("proto/**/*.proto").scanSync({ cwd: ROOT, absolute: true }))
    protobuf.parse(readFileSync(file, "utf8"), all, { keepCase: true });
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it has one branch for each kind of definition
  const visit = (part: protobuf.ReflectionObject): void => {
    const name = part.fullName.slice(1);
    if (part instanceof protobuf.Enum)
      for (const [value, number] of Object.entries(part.values)) proto.add(`${name}.${value} = ${number}`);
    if (part instanceof protobuf.Type) {
      proto.add(name);
      for (const field of part.fieldsArray) {
        const type = field.map ? `map<${field.keyType}, ${field.type}>` : `${field.repeated ? "repeated " : ""}${field.type}`;
        proto.add(`${name}.${field.name} = ${field.id}: ${type}`);
      }
    }
    if (part instanceof protobuf.Service)
      for (const { name: method, requestType, requestStream, responseType, responseStream } of part.methodsArray) {
        const [request, response] = [requestStream, responseStream].map((isStream) => (isStream ? "stream " : ""));
        proto.add(`${name}/${method}(${request}${requestType}): ${response}${responseType}`);
      }
    if (part instanceof protobuf.Namespace) for (const nested of part.nestedArray) visit(nested);
  };
  visit(all);
}

/** The names of the types that a module exports, and the fields of those that are options. Results are looked at instead. */
function typesOf(file: string): string[] {
  const text = readFileSync(file, "utf8");
  const options = [...text.matchAll(/^export interface (\w+Options)\b(.*?)^}/gms)].flatMap(([, type, body]) =>
    [...body.matchAll(/^ {2}readonly (\w+)/gm)].map(([, field]) => `${type}.${field}`),
  );
  const names = (pattern: RegExp) => [...text.matchAll(pattern)].map(([, name]) => name);
  return [
    ...options,
    ...names(/^export (?:interface|type) (\w+)/gm),
    ...names(/^export type {(.*?)}/gm).flatMap((list) => list.match(/\w+/g) ?? []),
    ...names(/^export {(.*?)}/gm).flatMap((list) => list.match(/(?<=type )\w+/g) ?? []),
    ...names(/^export type \* from "(.*)"/gm).flatMap((other) => typesOf(join(dirname(file), other))),
  ];
}

async function surveyLibrary({ library }: Surface, cluster: LocalCluster): Promise<void> {
  const entry = join(ROOT, "src/library.ts");
  const exported = await import(entry);
  for (const name of Object.keys(exported)) library.add(`export ${name}`);
  for (const name of typesOf(entry)) library.add(`export type ${name}`);
  for (const name of Object.getOwnPropertyNames(exported.Client.prototype)) library.add(`Client.${name}`);

  const client = await exported.connect({ addresses: [cluster.address], cacheDir: null });
  /** A call that fails adds nothing, so its lines are missed. */
  const call = async (method: string, ...args: unknown[]) => {
    const owner = `${method}(${typeof args[0] === "string" ? args[0] : ""})`;
    try {
      let result = await client[method](...args);
      if (method === "watch") for await (const event of result) if (event.kind === "version") return note(owner, event);
      if (Symbol.asyncIterator in result) result = { entries: await Array.fromAsync(result), incomplete: result.incomplete };
      note(owner, result);
    } catch (error) {
      if (error.code === "NOT_FOUND") note(`${owner} throws`, { code: error.code, retry: error.retry, details: error.details });
    }
  };
  const note = (owner: string, result: unknown) => {
    // How content is laid out, and what else the protocol puts into a version, is no part of the types.
    for (const line of fieldsOf(owner, result)) if (!/\b(extents|chunks\.|security|lives)/.test(line)) library.add(line);
  };
  try {
    const bytes = Buffer.from("text");
    await call("put", "/library/a", bytes);
    await call("put", "library/a", bytes);
    await call("makeDirectory", "/library/empty");
    for (const method of ["get", "read", "stat", "versions"]) await call(method, "/library/a");
    await call("read", "/missing");
    await call("restore", "/library/a", 1);
    await call("copy", "/library/a", "/library/b");
    await call("move", "/library/b", "/library/c");
    await call("remove", "/library/c");
    for (const method of ["list", "trash"]) await call(method, "/library");
    await call("head", "/library/a");
    await call("patch", "/library/a", [{ offset: 0, bytes }]);
    await call("watch", "/library/a", { after: "start" });
    note("map", client.map);
    await call("usage", "library", { reclaimable: true });
    await call("explain", "get", "/library/a");
    await call("examine", 1);
    await call("setQuorum", { n: 3, w: 3, r: 1, name: "", dryRun: true });
    await call("setStorage", { k: 2, m: 1, dryRun: true, acceptRisk: true });
    await call("leave", { node: 1, step: 1, dryRun: true, acceptLoss: false });
    for (const method of ["status", "backup"]) await call(method);
    await call("scrub", 2);
    removeChunks(cluster);
    await call("repair", "/big");
    await call("repairAt", 2, ["/big"]);
  } finally {
    await client.close();
  }
}

async function probe({ routes }: Surface, server: string, origin: string, route: string, shown = route): Promise<string> {
  const [method, path] = route.split(" ");
  const response = await fetch(`${origin}${path}`, { method });
  const text = await response.text();
  if (response.ok || response.status === 400) routes.add(`${server} ${shown}: ${response.status}`);
  return text;
}

function noteMetrics({ metrics }: Surface, server: string, text: string): void {
  for (const [, name] of text.matchAll(/^# TYPE (\w+)/gm)) metrics.add(`${server} ${name}`);
  for (const [, name, labels] of text.matchAll(/^(\w+){(.*)}/gm))
    for (const [, label] of labels.matchAll(/(\w+)="/g)) if (!/alarms$/.test(name)) metrics.add(`${server} ${name}{${label}}`);
}

const PAGE_CALLS = [
  "status",
  "events",
  "scrubs",
  "response-times",
  "history?spanMs=60000",
  "quorum-times?n=3",
  "buckets",
  "keys",
];
const PAGE_FILE_CALLS = ["files", "trash", "copies", "versions", "content", "explain"];

async function surveyServers(surface: Surface, cluster: LocalCluster): Promise<void> {
  const page = [...PAGE_CALLS, ...PAGE_FILE_CALLS.map((name) => `${name}?path=/a`)].map((call) => `GET /api/${call}`);
  const routes = ["GET /", "GET /healthz", "HEAD /healthz", "GET /readyz", ...page];
  for (const { role, ready } of [cluster.supernode, ...cluster.nodes]) {
    for (const line of fieldsOf(role, ready)) surface.json.add(line);
    noteMetrics(surface, role, await probe(surface, role, `http://${ready.http}`, "GET /metrics"));
  }
  for (const { role, ready } of [cluster.supernode, cluster.node(1)])
    for (const route of routes) await probe(surface, role, `http://${ready.http}`, route);
}

/** S3 itself is Amazon's surface, which test/frontends/s3 covers. */
async function surveyGateway(surface: Surface, cluster: LocalCluster, tour: Tour): Promise<void> {
  using webhook = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response() });
  await using gateway = await S3Gateway.start(cluster, {}, ["--webhook", `index=${webhook.url}`]);
  const { endpoint, accessKey, secretKey } = gateway.ready;
  for (const line of fieldsOf("s3", gateway.ready)) surface.json.add(line);
  const env = { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey };
  await tour.run(`import ${endpoint}/tree /imported`, { shown: "import URL /imported", env });
  await tour.run(`share /tree/small --endpoint-url ${endpoint}`, { shown: "share /tree/small --endpoint-url URL" });
  for (const line of ["token create --s3 --name second", "token ls --timeout 1m", "token revoke second"]) await tour.run(line);
  for (const check of [".healthz", ...["live", "ready", "cluster", "cluster/read"].map((name) => `minio/health/${name}`)])
    await probe(surface, "s3", endpoint, `GET /${check}`);
  const scrape = () => probe(surface, "s3", endpoint, "GET /.metrics");
  // A scrape waits only one second for the first count of the buckets, which then continues in the background.
  await until(async () => (await scrape()).includes("qdfs_buckets_omitted"), "the gateway has counted its buckets");
  noteMetrics(surface, "s3", await scrape());
  await tour.trace(endpoint);
  await tour.mirror(endpoint, env);
}
