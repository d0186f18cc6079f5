/** The start of a machine, until it is a member: it asks the others, and then founds a cluster, joins one, or resumes. */

import { createHash, randomBytes } from "node:crypto";
import type { Agent } from "node:http";
import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../../client/client.ts";
import { connect } from "../../../client/connect.ts";
import { adminSeedOf, formatClusterSecret, machineKeyOf, SECRET_BYTES } from "../../../core/access/cluster-secret.ts";
import { formatToken, type Token } from "../../../core/access/token.ts";
import { assert, codeOf, QdfsError } from "../../../core/base/errors.ts";
import { formatAddress, parseAddress } from "../../../core/base/units.ts";
import { formatDiskProblem } from "../../../core/cluster/health/disk-problem.ts";
import { parseQuorumSpec } from "../../../core/cluster/quorum/quorum-spec.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { MACHINE_PORT_OFFSET } from "../machine-route.ts";
import type { WaitingLog } from "../waiting-log.ts";
import { type Directory, isMember, storedMapOf } from "./directories.ts";
import { assignSlots, slotsInMap } from "./disk-plan.ts";
import { ClusterFounder } from "./founding.ts";
import { refuseIfGivenUp } from "./given-up.ts";
import { addMachineAccounts, parseToken } from "./machine-accounts.ts";
import { copiesFor, isLocalList, type ListedMachine, superNodeMachines } from "./machine-list.ts";
import type { MachineOptions } from "./machine-options.ts";
import { askMachine, type MachineReport } from "./machine-port.ts";
import type { MachineRecord } from "./machine-record.ts";
import { MachineState, placesOf } from "./machine-state.ts";
import { type DiskOwner, mustAwaitDisks, problemsOf, sortDirectories } from "./own-disks.ts";
import { type Holdings, holdingsOf, newestRecord } from "./own-state.ts";
import { formatUnconfirmed, formerNameOf, mergeRenames, type Renames, renamesIn } from "./renames.ts";
import { type Answers, isUnlisted, mayBeRetired, planStart, type StartPlan } from "./start-plan.ts";
import { superNodeCountOf } from "./supernode-count.ts";

/** A retired machine may wait for months, and each of its attempts fetches the map. */
const UNLISTED_PAUSE_MS = 2_000;

/** Asks all other machines of the list at once. */
export async function askOthers(
  { list, own, port }: MachineOptions,
  machineKey: string,
  among: readonly ListedMachine[] = list,
  agent?: Agent,
): Promise<Answers> {
  const ask = async (name: string) =>
    [name, await askMachine(formatAddress(name, port + MACHINE_PORT_OFFSET), machineKey, agent)] as const;
  return new Map(await Promise.all(among.flatMap(({ name }) => (name === own.name ? [] : ask(name)))));
}

/** The token with the addresses of the known SuperNodes, and of the machines that should run one. */
export function withAddresses({ list, port }: MachineOptions, token: Token, known: readonly string[]): string {
  const listed = superNodeMachines(list).map(({ name }) => formatAddress(name, port));
  return formatToken({ ...token, addresses: [...new Set([...listed, ...known.toSorted()])] });
}

/**
 * Creates the machine's accounts with the cluster secret. Returns its token, and the map.
 * @throws QdfsError ACCESS_DENIED, or as `connect` and `check`, which runs before anything is changed
 */
export async function enrollMachine(
  options: MachineOptions,
  cluster: Omit<Token, "seed">,
  secret: string,
  check?: (client: Client) => Promise<void>,
) {
  const admin = { ...cluster, seed: adminSeedOf(secret) };
  const client = await connect({ addresses: [formatToken(admin)], runtime: options.runtime, cacheDir: null });
  try {
    await check?.(client);
    return { token: await addMachineAccounts(client, admin, options.own.name), map: await client.refreshMap() };
  } finally {
    await client.close();
  }
}

export class EnteringMachine {
  readonly machineKey: string;
  readonly #options: MachineOptions;
  readonly #log: WaitingLog;
  readonly #founding: ClusterFounder;
  /** The secret that was given, or one that is generated for a list of plain directories. Undefined only for a member. */
  readonly #secret: string | undefined;
  readonly #given: string | undefined;
  #directories: readonly Directory[] = [];
  #confirmed: Renames = {};
  #holdings: Holdings;

  /** Changes nothing. @throws QdfsError as sortDirectories and holdingsOf; BAD_USAGE: the secret is needed */
  constructor(options: MachineOptions, log: WaitingLog) {
    this.#options = options;
    this.#log = log;
    this.#founding = new ClusterFounder(options);
    this.#given = options.secret();
    this.#holdings = this.#inspect();
    const { holds, record } = this.#holdings;
    const generated =
      isLocalList(options.list) && holds !== "member" ? formatClusterSecret(randomBytes(SECRET_BYTES)) : undefined;
    this.#secret = this.#given ?? generated;
    if (this.#secret !== undefined) this.machineKey = machineKeyOf(this.#secret);
    else if (holds === "member" && record !== undefined) this.machineKey = record.machineKey;
    else throw noSecret(options, holds);
  }

  /** What this machine answers until it is a member. */
  report(): MachineReport {
    const { own, list, port } = this.#options;
    const listed = JSON.stringify([port, list.map(({ name, directories }) => [name, directories])]);
    return {
      name: own.name,
      list: createHash("sha256").update(listed).digest("hex"),
      clusterId: this.#holdings.clusterId,
      givenUp: this.#holdings.record?.givenUp,
      diskProblems: problemsOf(own.name, this.#directories),
      formerName: this.#formerName(),
      machines: list.map(({ name }) => name),
    };
  }

  /** The directories with the record of a renamed machine, in which `qdfs renumber` finds the machine key. */
  get renamedRoots(): readonly string[] {
    return this.#formerName() === undefined ? [] : this.#directories.flatMap(({ root, record }) => (record ? [root] : []));
  }

  confirm(renames: Renames): void {
    this.#confirmed = renames;
  }

  /** Undefined: the machine must wait, and try again. @throws QdfsError as planStart, ClusterFounder.run and the constructor */
  async attempt(): Promise<MachineState | undefined> {
    const { list, disks, keyFiles, superNodes, say } = this.#options;
    const answers = await askOthers(this.#options, this.machineKey);
    this.#directories = sortDirectories(await disks.inspect(), this.#owner); // a disk may have been mounted meanwhile
    if (mustAwaitDisks(this.#directories, this.#owner)) {
      this.#log.note("start", problemsOf(this.#owner.name, this.#directories).map(formatDiskProblem).join("; "));
      return undefined;
    }
    this.#holdings = this.#inspect();
    const own = { ...this.report(), ...this.#holdings, first: list[0].name, listedCopies: copiesFor(list) };
    const plan = planStart(own, answers);
    this.#log.note("start", plan.step === "wait" ? plan.why : undefined);
    if (plan.step === "wait") return undefined;
    if (plan.step === "resume") for (const warning of plan.warnings) say(warning);
    const count = superNodeCountOf(superNodes, list, this.#directories);
    const found = await this.#recordFor(plan, answers);
    if (found === undefined) return undefined;
    const { isOutdated = false, ...record } = found;
    if (plan.step === "resume") say(`found the existing cluster ${record.clusterId} on the disks of this machine`);
    const token = parseToken(record.token);
    const known = plan.step === "found" ? [] : [...token.addresses, ...this.#furtherAddresses()];
    // After a rotation of the key file, the records must be sealed again.
    const isChanged = isOutdated || keyFiles?.old !== undefined || !isDeepStrictEqual(record, { ...record, ...count });
    const revision = record.revision + Number(isChanged);
    const state = await MachineState.open({ ...record, ...count, revision }, disks);
    try {
      state.update({ token: withAddresses(this.#options, token, known) });
      refuseIfGivenUp(state, answers);
    } finally {
      await state.persist();
    }
    return state;
  }

  stop(): Promise<void> {
    return this.#founding.stop();
  }

  /** The record lacks a further SuperNode that has joined just before a crash, although it may be the only one that is left. */
  #furtherAddresses(): readonly string[] {
    const { own, port } = this.#options;
    const members = this.#directories.flatMap(({ further }) => further.filter(isMember));
    return members.map(({ portOffset = 0 }) => formatAddress(own.name, port + portOffset));
  }

  async #recordFor(plan: Exclude<StartPlan, { step: "wait" }>, answers: Answers): Promise<MachineRecord | undefined> {
    if (plan.step === "resume") return this.#resume(answers);
    if (this.#secret === undefined) throw noSecret(this.#options, this.#holdings.holds);
    // The missing disks of a machine that the others do not list may be those of a retired one.
    const lacksDisks = isUnlisted(this.#owner.name, answers) && this.#directories.some(({ fault }) => fault !== undefined);
    this.#log.note("unlisted", lacksDisks ? "the other machines do not list this one, so it waits for all its disks" : undefined);
    if (lacksDisks) return undefined;
    return plan.step === "found" ? await this.#found(this.#secret) : await this.#join(plan, this.#secret, answers);
  }

  /** Undefined while the machine has a new name that nobody has confirmed. */
  #resume(answers: Answers): MachineRecord | undefined {
    const { list, own } = this.#options;
    const { record } = this.#holdings;
    if (record === undefined || record.name === own.name) return record;
    const renames = mergeRenames(list, record.renames, ...renamesIn(answers, record.clusterId), this.#confirmed);
    const isConfirmed = renames[record.name] === own.name;
    this.#log.note("name", isConfirmed ? undefined : formatUnconfirmed(record.name, own.name));
    if (!isConfirmed) return undefined;
    const token = parseToken(record.token);
    const addresses = token.addresses
      .map((at) => parseAddress(at))
      .map(({ host, port }) => formatAddress(renames[host] ?? host, port));
    return { ...record, name: own.name, renames, token: formatToken({ ...token, addresses }), revision: record.revision + 1 };
  }

  #formerName(): string | undefined {
    return formerNameOf(this.#directories, this.#options.list, this.#options.own.name);
  }

  async #found(secret: string): Promise<MachineRecord> {
    const { list, quorum, say } = this.#options;
    const { holds, record } = this.#holdings;
    const home = this.#home() ?? this.#directories[0];
    assert(home !== undefined, "a machine has a directory");
    say(holds === "empty" ? "creating a new cluster …" : `preparing the cluster in ${home.path} to grow …`);
    const withData = this.#directories.filter(({ dataNodes }) => dataNodes.some(({ identity }) => identity !== undefined));
    const slots = assignSlots(record?.slots ?? {}, placesOf(withData));
    if (record !== undefined) await this.#founding.removeFurtherSuperNodes(home, this.#directories, record);
    const { map, token } = await this.#founding.run(home, this.#directories, slots, secret, record && parseToken(record.token));
    const reached = map.policy.n < parseQuorumSpec(quorum).n ? map.policy.n : copiesFor(list);
    return {
      ...this.#newRecord(map, token),
      ...(this.#given === undefined && { secret }),
      slots,
      superNodeIn: home.path,
      copies: record?.copies ?? reached,
      isFounding: record?.isFounding ?? map.partitions.length === 0,
    };
  }

  async #join(
    { clusterId, through }: Extract<StartPlan, { step: "join" }>,
    secret: string,
    answers: Answers,
  ): Promise<MachineRecord | undefined> {
    const { list, own, port, say } = this.#options;
    const fingerprint = Buffer.from(through[0].fingerprint, "base64");
    const addresses = [...new Set(through.flatMap(({ supernodes }) => supernodes))];
    const unlisted = new QdfsError(
      "CLUSTER_WAITING",
      `no other machine lists ${own.name}, so it does not join. If it was retired, stop and disable this server. If it is new, restart another machine with the longer list`,
    );
    const check = async ({ map }: Client): Promise<void> => {
      if (mayBeRetired(own.name, answers, map)) throw unlisted;
    };
    try {
      const { token, map } = await enrollMachine(this.#options, { fingerprint, addresses }, secret, check);
      say(`joining cluster ${clusterId} …`);
      return {
        ...this.#newRecord(map, token),
        slots: assignSlots({}, placesOf(this.#directories), slotsInMap(map, { name: own.name, port })),
        copies: copiesFor(list),
        isFounding: through.every(({ isFounding }) => isFounding),
      };
    } catch (error) {
      if (codeOf(error) === "ACCESS_DENIED") throw refusedSecret(clusterId, error);
      if (!(error instanceof QdfsError) || error.retry === "never") throw error;
      const noLeader = `waiting for a SuperNode to lead cluster ${clusterId}, which this machine joins`;
      this.#log.note("join", error === unlisted ? unlisted.message : noLeader);
      if (error === unlisted) await Bun.sleep(UNLISTED_PAUSE_MS);
      return undefined;
    }
  }

  #newRecord({ clusterId }: ClusterMap, token: string) {
    const revision = (this.#holdings.record?.revision ?? 0) + 1;
    return { revision, clusterId, name: this.#options.own.name, token, machineKey: this.machineKey };
  }

  #home(): Directory | undefined {
    const holders = this.#directories.filter(({ superNode }) => superNode.identity !== undefined);
    return holders.find(({ path }) => path === newestRecord(this.#directories)?.superNodeIn) ?? holders[0];
  }

  get #owner(): DiskOwner {
    return { name: this.#options.own.name, list: this.#options.list, secret: this.#given };
  }

  #inspect(): Holdings {
    const { own, disks, keyFiles } = this.#options;
    this.#directories = sortDirectories(disks.directories, this.#owner);
    const home = this.#home();
    const storedMap = () => home && storedMapOf(home.superNode, keyFiles);
    return holdingsOf({ name: this.#formerName() ?? own.name, secret: this.#given, directories: this.#directories, storedMap });
  }
}

function noSecret({ own }: MachineOptions, holds: Holdings["holds"]): QdfsError {
  const why = holds === "empty" ? `the directories of ${own.name} are empty` : `${own.name} is not a member yet`;
  const hint = "create it once with `qdfs secret > FILE`, copy that file to each machine, and add --cluster-secret-file FILE";
  return new QdfsError("BAD_USAGE", `${why}, so it needs the cluster secret`, { hint });
}

function refusedSecret(clusterId: string, error: unknown): QdfsError {
  const why = `cluster ${clusterId} refuses the account of the cluster secret, which may have been revoked`;
  return new QdfsError("ACCESS_DENIED", `${why}. Nothing was changed`, { cause: String(error) });
}
