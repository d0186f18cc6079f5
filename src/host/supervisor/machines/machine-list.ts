/** The list of directories that `qdfs server` takes, as in `http://node{1...3}/data{1...2}` or `/disk{1...6}`. Pure. */
import { isAbsolute, resolve } from "node:path";
import { assert, QdfsError } from "../../../core/base/errors.ts";
import { andList } from "../../../core/base/text.ts";
import { isLoopback } from "../../../core/base/units.ts";
import { isWildcard } from "../../../core/cluster/map/hosts.ts";
import { SUPERNODES_MAX } from "../../../core/cluster/map/supernodes.ts";
import { ENTRIES_MAX, expandRanges, tooLong } from "../../local/path-ranges.ts";

/** The name of the only machine in a list of plain directories. */
export const LOCAL_MACHINE = "127.0.0.1";
/** The number of copies, and of SuperNodes, in a cluster that is large enough. */
export const REDUNDANCY = 3;
/** A DataNode's HTTP port is 80 above its gRPC port, so a further DataNode would collide with the first. */
export const DIRECTORIES_MAX = 80;
const URL_ENTRY = /^(https?):\/\/(?:\[([\da-f:.]+)\]|([a-z\d_][\w.-]{0,252}))(?::(\d{1,5}))?(\/.+)$/i;

export interface ListedMachine {
  /** The host name or IP address at which the other machines reach this one. */
  readonly name: string;
  /** The port in the machine's URLs, which is that of S3. */
  readonly s3Port: string | undefined;
  readonly isHttps: boolean;
  /** Absolute paths. */
  readonly directories: readonly string[];
}

/** The first machine is the one that founds the cluster. */
export type MachineList = readonly [ListedMachine, ...ListedMachine[]];

/** @throws QdfsError BAD_USAGE */
export function parseMachineList(words: readonly string[]): MachineList {
  const texts = words.flatMap((word) => expandRanges(word));
  if (texts.length > ENTRIES_MAX) throw tooLong();
  if (new Set(texts.map((text) => text.includes("://"))).size > 1)
    throw usage("the list mixes URLs and plain directories. Write each as http://HOST/DIR, or none");
  const [first, ...others] = Map.groupBy(texts.map(parseEntry), ({ name }) => name)
    .values()
    .map(merged);
  if (first === undefined) throw usage("the list of directories is empty");
  const list: MachineList = [first, ...others];
  if (new Set(list.map(({ name }) => isLoopback(name))).size > 1)
    throw usage("the list has a loopback address, which the other machines cannot reach. Use the name of that machine");
  return list;
}

export function countDisks(list: MachineList): number {
  return list.reduce((sum, { directories }) => sum + directories.length, 0);
}

/** The number of copies that a cluster of these disks keeps by default. */
export function copiesFor(list: MachineList): number {
  return Math.min(REDUNDANCY, countDisks(list));
}

/** The machines that always run a SuperNode. Two would be less available than one. */
export function superNodeMachines(list: MachineList): readonly ListedMachine[] {
  return list.slice(0, list.length < REDUNDANCY ? 1 : REDUNDANCY);
}

/**
 * The machine of each SuperNode of a cluster that wants this many. Five are spread in turns, with at most two on a machine, so
 * that any one machine may fail. If the disks do not allow that, there are three.
 */
export function superNodePlaces(list: MachineList, wanted: number): readonly ListedMachine[] {
  if (list.length === 1) return list[0].directories.slice(0, Math.max(1, wanted)).map(() => list[0]);
  const places = [...list, ...list.filter(({ directories }) => directories.length > 1)].slice(0, SUPERNODES_MAX);
  return wanted >= SUPERNODES_MAX && places.length === SUPERNODES_MAX ? places : superNodeMachines(list);
}

/** How many of them run on this machine. */
export function countOwnSuperNodes(list: MachineList, own: ListedMachine, wanted: number): number {
  return superNodePlaces(list, wanted).filter(({ name }) => name === own.name).length;
}

/** How many of them one machine of several may keep beyond a change of its share. With more, it could have a majority. */
export function ownSuperNodesMax(list: MachineList, wanted: number): number {
  return superNodePlaces(list, wanted).length === SUPERNODES_MAX ? 2 : 1;
}

/** Whether the cluster is confined to this machine's loopback interface. */
export function isLocalList(list: MachineList): boolean {
  return list.length === 1 && list[0].name === LOCAL_MACHINE;
}

export interface OwnNames {
  /** The value of --machine. */
  readonly chosen: string | undefined;
  readonly hostName: string;
  /** Whether a name resolves to an address of this machine. Undefined: it does not resolve. */
  readonly isOwnAddress: (name: string) => Promise<boolean | undefined>;
}

/**
 * Finds this machine in the list: by --machine, else by its host name, else by its addresses.
 * @throws QdfsError BAD_USAGE; CLUSTER_UNREACHABLE: DNS may not be ready yet
 */
export async function findOwnMachine(list: MachineList, { chosen, hostName, isOwnAddress }: OwnNames): Promise<ListedMachine> {
  const names = (machines: readonly ListedMachine[]): string => andList(machines.map(({ name }) => name));
  if (chosen !== undefined) {
    const found = list.find(({ name }) => name === normalHost(chosen));
    if (found !== undefined) return found;
    throw usage(`--machine ${JSON.stringify(chosen)} is not in the list, which has ${names(list)}`);
  }
  const [named, alsoNamed] = list.filter(({ name }) => isSameHost(name, hostName.toLowerCase()));
  if (named !== undefined && alsoNamed === undefined) return named;
  const areOwn = await Promise.all(list.map(({ name }) => isOwnAddress(name)));
  const own = list.filter((_, index) => areOwn[index]);
  if (own[0] !== undefined && own.length === 1) return own[0];
  if (own.length > 1) throw usage(`${names(own)} are all addresses of this machine. Choose one with --machine`);
  const hint = "add its directories to the list, or say with --machine NAME which of the listed machines it is";
  const why = `this machine, ${hostName}, is not in the list, which has ${names(list)}`;
  const unknown = list.filter((_, index) => areOwn[index] === undefined);
  if (unknown.length === 0) throw new QdfsError("BAD_USAGE", why, { hint, isUnlisted: true });
  throw new QdfsError("CLUSTER_UNREACHABLE", `${why}. No address was found for ${names(unknown)}`, { hint });
}

/** A short name matches the first label of a fully qualified one. */
function isSameHost(a: string, b: string): boolean {
  return a === b || (!/^[\d.]+$/.test(a) && (a.split(".")[0] === b || b.split(".")[0] === a));
}

function normalHost(host: string): string {
  const name = host.toLowerCase().replace(/^\[|\]$/g, "");
  // An IPv6 address has many spellings. This is the one in which the system lists its own addresses.
  if (name.includes(":")) return URL.parse(`http://[${name}]`)?.hostname.slice(1, -1) ?? "";
  return name === "localhost" ? LOCAL_MACHINE : name;
}

function parseEntry(text: string): ListedMachine {
  if (text !== "" && !text.includes("://"))
    return { name: LOCAL_MACHINE, s3Port: undefined, isHttps: false, directories: [resolve(text)] };
  const [, scheme, bracketed, plain, s3Port, path = ""] = URL_ENTRY.exec(text) ?? [];
  const name = normalHost(bracketed ?? plain ?? "");
  const isPort = s3Port === undefined || (Number(s3Port) >= 1 && Number(s3Port) <= 65_535);
  if (!isAbsolute(path) || resolve(path) === "/" || !isPort || name === "" || isWildcard(name))
    throw usage(`${JSON.stringify(text)} is not the URL of a directory, as in http://node1/data or http://node1:9000/data`);
  // Otherwise the further URLs, or the comma, would become part of the directory's name.
  if (path.includes("://") || path.endsWith(","))
    throw usage(`${JSON.stringify(text)} is not one URL. Give each URL as a separate argument, without commas`);
  return { name, s3Port, isHttps: scheme?.toLowerCase() === "https", directories: [resolve(path)] };
}

function merged(entries: readonly ListedMachine[]): ListedMachine {
  const [first] = entries;
  assert(first !== undefined, "a machine has an entry");
  if (entries.some(({ s3Port, isHttps }) => s3Port !== first.s3Port || isHttps !== first.isHttps))
    throw usage(`the URLs of ${first.name} differ in their port or scheme. A machine runs one server, on one port`);
  const machine = { ...first, directories: entries.flatMap(({ directories }) => directories) };
  if (machine.directories.length > DIRECTORIES_MAX) throw tooManyDirectories();
  for (const [index, path] of machine.directories.entries()) {
    const other = machine.directories.find((one, at) => at !== index && `${path}/`.startsWith(`${one}/`));
    if (other !== undefined) throw usage(other === path ? `${path} is in the list twice` : `${path} is inside ${other}`);
  }
  return machine;
}

export function tooManyDirectories(): QdfsError {
  return usage(`a machine can have at most ${DIRECTORIES_MAX} directories`);
}

function usage(why: string): QdfsError {
  return new QdfsError("BAD_USAGE", why);
}
