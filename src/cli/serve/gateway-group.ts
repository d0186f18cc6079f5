/**
 * Runs several S3 gateways on one port. The first one runs in this process. The others are `qdfs s3` children
 * (child-gateway.ts): they start after it, are restarted if they die or hang, and end when their standard input closes.
 * The group passes each gateway's news on to the others, and sums their metrics.
 */
import { findPinnedCluster, pinOwnCluster } from "../../client/cluster/own-cluster.ts";
import { tokenIn } from "../../core/access/token.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { parseFailureLine } from "../../core/base/failure.ts";
import { sumExpositions, withoutGauges } from "../../core/base/metrics/exposition.ts";
import { DRAIN_MS, SETTINGS_KNOWN_MS } from "../../core/limits.ts";
import type { News, Sibling, Siblings } from "../../frontends/s3/gateway/siblings.ts";
import { gatewayCountMetrics } from "../../frontends/s3/request-meter.ts";
import { type S3Options, type S3Server, serveS3 } from "../../frontends/s3/serve.ts";
import { Child } from "../../host/supervisor/child.ts";
import { PARENT_ENV, type ParentKind } from "../../host/supervisor/child-protocol.ts";
import { ALLOCATOR_ENV, inheritedEnv, programArguments } from "../../host/supervisor/own-program.ts";
import { RestartLoop, type RestartPolicy } from "../../host/supervisor/restart-loop.ts";
import { runningExecutable } from "../../host/supervisor/running-executable.ts";
import { DROPPED, GatewayLink, lastingKeyOf, type Message, type SharedOptions } from "./gateway-link.ts";

const RESTARTS: RestartPolicy = { pauseMs: 250, pauseMsMax: 30_000, steadyMs: 10_000 };
/** A child that is not listening after this long is killed, and started again. */
const START_MS = 30_000;
const PING_MS = 5_000;
/** A child that does not report its metrics within this time is counted with those that it reported last. */
const METRICS_MS = 2_000;
/** The metrics that cannot be added up. The first gateway's values stand for all. */
const UNSUMMED = /_info$|_start_time_seconds$/;

export interface GroupOptions {
  /** The number of gateways, including the one in this process. */
  readonly count: number;
  /** The children's flags for logging and memory. */
  readonly flags: readonly string[];
  /** Called with every line that a child writes on stderr and its name, and with the group's own notices. */
  readonly say: (line: string, server?: string) => void;
}

/** As serveS3, with further gateways. One that fails to start is reported and retried, while the others serve. */
export async function serveGateways(options: S3Options, groupOptions?: GroupOptions): Promise<S3Server> {
  if (groupOptions === undefined || groupOptions.count === 1) return await serveS3(options);
  const group = new GatewayGroup(groupOptions, options.runtime.random.hex(32));
  const first = await serveS3({ ...options, siblings: group });
  // When a child is restarted, another cluster may have the address. A token already rules that one out.
  const { addresses } = options;
  if (tokenIn(addresses) === undefined && findPinnedCluster(addresses) === "") pinOwnCluster(first.clusterId(), addresses);
  // Only the first gateway stores a key. The others read the keys from the cluster.
  const { runtime: _, key: __, ...shared } = options;
  await group.start({ ...shared, port: Number(first.endpoint.split(":").at(-1)) });
  const drain = async (): Promise<void> => {
    await Promise.all([first.drain(), group.stop()]);
    await first.authority().requestLog?.flush(); // the last lines of the further gateways
  };
  return { ...first, drain };
}

/** The process of a further gateway. */
interface Member {
  readonly child: Child;
  readonly link: GatewayLink;
  /** The metrics that it reported last. */
  metrics: string;
  /** Whether it was given the ID of the cache group. Changes do not wait for a child that is still loading. */
  isEnrolled: boolean;
}

class GatewayGroup implements Siblings {
  readonly count: number;
  readonly number = 1;
  readonly cacheGroupId: string;
  readonly #options: GroupOptions;
  readonly #members = new Set<Member>();
  readonly #restarts: RestartLoop[] = [];
  /** The news that a child must hear when it starts. */
  readonly #lasting = new Map<string, News>();
  #own: Sibling | undefined;
  /** The counters of children that have died. Without them the sums would fall, which Prometheus takes for a restart of all. */
  #retiredMetrics = "";
  #deaths = 0;

  constructor(options: GroupOptions, cacheGroupId: string) {
    this.cacheGroupId = cacheGroupId;
    this.#options = options;
    this.count = options.count;
  }

  join(own: Sibling): void {
    this.#own = own;
  }

  tell(news: News): Promise<void> {
    return this.#tellChildren(news);
  }

  async dropCaches(except?: Member): Promise<boolean> {
    const others = [...this.#members].filter((member) => member.isEnrolled && member !== except);
    const answers = await Promise.all(others.map(({ link }) => link.call({ kind: "dropCaches" }, SETTINGS_KNOWN_MS)));
    return answers.every((answer) => answer === DROPPED);
  }

  async metrics(): Promise<string> {
    const ask = async (member: Member): Promise<boolean> => {
      const text = await member.link.call({ kind: "metrics" }, METRICS_MS);
      member.metrics = text ?? member.metrics;
      return text !== undefined;
    };
    const answering = (await Promise.all([...this.#members].map(ask))).filter(Boolean).length;
    const texts = [this.#own?.metrics() ?? "", ...[...this.#members].map(({ metrics }) => metrics), this.#retiredMetrics];
    return sumExpositions(texts, UNSUMMED) + gatewayCountMetrics(1 + answering, this.#deaths);
  }

  /** Resolves when each child is listening, or has failed for the first time. */
  async start(options: SharedOptions): Promise<void> {
    const numbers = Array.from({ length: this.count - 1 }, (_, index) => index + 2);
    await Promise.all(numbers.map((number) => this.#supervise(number, options)));
  }

  /** Lets the children finish their requests, and waits until they have exited. */
  async stop(): Promise<void> {
    for (const restarts of this.#restarts) restarts.stop();
    const children = [...this.#members].map(({ child }) => child);
    const late = setTimeout(() => {
      for (const child of children) child.kill("SIGKILL");
    }, DRAIN_MS);
    await Promise.all(children.map((child) => child.stop("SIGTERM")));
    clearTimeout(late);
  }

  async #supervise(number: number, options: SharedOptions): Promise<void> {
    const { say } = this.#options;
    const name = nameOf(number);
    let isRestart = false;
    const restarts: RestartLoop = new RestartLoop({
      policy: RESTARTS,
      start: async () => {
        const child = await this.#startChild(number, options, (how) => restarts.exited(how));
        if (isRestart) say(`${name} is running again (pid ${child.pid})`);
      },
      onRestart: ({ hadStarted, reason }) => {
        isRestart = true;
        this.#deaths += 1;
        say(`${name} ${hadStarted ? "ended" : "did not start"} (${reason}); restarting it`);
      },
    });
    this.#restarts.push(restarts);
    await restarts.start().catch((error: unknown) => restarts.failed(error));
  }

  /** Resolves when the child is listening. `onExit` is called if it exits after that. @throws QdfsError why it ended before */
  async #startChild(number: number, options: SharedOptions, onExit: (how: string) => void): Promise<Child> {
    const { count, flags, say } = this.#options;
    const ready = Promise.withResolvers<undefined>();
    let failure: QdfsError | undefined;
    const child = new Child([runningExecutable(), ...programArguments(), "s3", ...flags, "--json"], {
      endsWithInput: true,
      env: { ...inheritedEnv(), ...ALLOCATOR_ENV, [PARENT_ENV]: "gateway" satisfies ParentKind },
      stdout: (line) => link.receive(line),
      stderr: (line) => {
        const reported = parseFailureLine(line);
        if (reported === undefined) say(line, nameOf(number));
        else failure = reported;
      },
    });
    const answer = async (message: Message): Promise<string | undefined> => {
      if (message.kind === "metrics") return await this.metrics();
      if (message.kind === "dropCaches")
        return (await Promise.all([this.#own?.dropCaches(), this.dropCaches(member)])).every(Boolean) ? DROPPED : undefined;
      if (message.kind === "enrol") {
        member.isEnrolled = true;
        return this.cacheGroupId;
      }
      if (message.kind === "ready") ready.resolve(undefined);
      else if (message.kind === "accessLog" || message.kind === "source" || message.kind === "traffic") this.#own?.hear(message);
      else if (message.kind !== "start" && message.kind !== "ping") await this.#relay(message, member);
      return undefined;
    };
    const link = new GatewayLink((line) => child.tell(line), answer);
    const member: Member = { child, link, metrics: "", isEnrolled: false };
    this.#members.add(member);
    for (const news of this.#lasting.values()) void link.call(news, 0);
    void link.call({ kind: "start", options, count, number }, 0);
    const ended = child.exited.then((how) => {
      this.#retire(member, number);
      return failure === undefined ? how : `${how}, ${failure.message}`;
    });
    const late = setTimeout(() => child.kill("SIGKILL"), START_MS);
    const how = await Promise.race([ready.promise, ended]);
    clearTimeout(late);
    if (how !== undefined) throw new QdfsError("NODE_UNREACHABLE", how);
    this.#killWhenSilent(member, number);
    void ended.then(onExit);
    return child;
  }

  /** The kernel keeps giving connections to a child that hangs. Health checks mostly reach the others, so they miss it. */
  #killWhenSilent({ child, link }: Member, number: number): void {
    const timer = setInterval(() => {
      if (link.ping()) return;
      clearInterval(timer);
      this.#options.say(`${nameOf(number)} does not respond; killing it`);
      child.kill("SIGKILL");
    }, PING_MS);
    void child.exited.then(() => clearInterval(timer));
  }

  #retire(member: Member, number: number): void {
    this.#members.delete(member);
    member.link.close();
    this.#retiredMetrics = sumExpositions([this.#retiredMetrics, withoutGauges(member.metrics)]);
    void this.#relay({ kind: "listening", gateway: number, buckets: [] }, member);
  }

  #relay(news: News, from: Member): Promise<void> {
    this.#own?.hear(news);
    return this.#tellChildren(news, from);
  }

  async #tellChildren(news: News, except?: Member): Promise<void> {
    const key = lastingKeyOf(news);
    if (key !== undefined) this.#lasting.set(key, news);
    const others = [...this.#members].filter((member) => member !== except);
    await Promise.all(others.map(({ link }) => link.call(news, SETTINGS_KNOWN_MS)));
  }
}

function nameOf(number: number): string {
  return `gateway-${number}`;
}
