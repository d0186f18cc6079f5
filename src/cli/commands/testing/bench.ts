import { Command, Option } from "clipanion";
import { type FileAccess, isDirect } from "../../../client/file-access.ts";
import { type Exit, QdfsError } from "../../../core/base/errors.ts";
import { parseCount } from "../../../core/base/units.ts";
import { hasAny, KINDS } from "../../../verify/bench/mix.ts";
import { isPathOf } from "../../../verify/bench/operations.ts";
import { type BenchPlan, PLAN_DEFAULTS, planOf } from "../../../verify/bench/plan.ts";
import { checkS3 } from "../../../verify/bench/processes/check-s3.ts";
import { Parent, serveParent } from "../../../verify/bench/processes/child.ts";
import { compareFiles } from "../../../verify/bench/processes/compare-files.ts";
import { benchRuntime, measure } from "../../../verify/bench/processes/measure.ts";
import { BENCH_CHILD_ENV } from "../../../verify/bench/processes/messages.ts";
import { benchTargetOf, grpcTargetOf } from "../../../verify/bench/processes/target.ts";
import { S3Target } from "../../../verify/bench/s3-target.ts";
import type { BenchTarget, RequestQuorum } from "../../../verify/bench/target.ts";
import { WriteCommand } from "../../base/write-command.ts";
import { grpcFlag } from "../../flags/options.ts";
import { consistencyFor, parseReplicaCount, putGuaranteeFor, quorumsOf } from "../../flags/request-quorum.ts";
import { readClusters } from "../../locations/clusters.ts";
import { aimAtSameCluster } from "../../locations/same-cluster.ts";
import type { Output } from "../../output/output.ts";
import { asFlags } from "../../parsing/arguments.ts";
import { inOwnPrefix, openService, REQUEST_TIMEOUT_MS } from "./bench-s3.ts";

/** The keys of one round of the S3 check must fit on one page of a listing. */
const CONTENDED_KEYS_MAX = 100;
const S3_CHECK_DEFAULTS = { files: "2", size: "64" } as const;

export class BenchCommand extends WriteCommand {
  static override paths = [["bench"]];
  static override usage = Command.Usage({
    details: `
      Benchmarks the cluster with one of four workloads: read-heavy (90 gets to 10 puts), write-heavy (10 to 90), balanced (50
      to 50), or state-query. A state-query client lists all files, then the files that are assigned to each DataNode. After the
      run, each DataNode is asked how many of them it holds.

      Gets and puts choose among the run's own files, in a new directory under /bench that stays unless --cleanup is given.
      Mixes with gets or listings write the files first; this is not measured.

      The run lasts for --duration, or until --count operations have ended, including those that were refused or failed. With
      --count, --duration is the time limit (default: ${PLAN_DEFAULTS.durationWithCount}).

      --operations replaces the mix. It lists operation types, each with its weight (default: 1), as in get=6,put=3,rm. The
      types are put, get, ls, rm, create, replace and restore. create is a put that requires the file to be absent
      (--if-absent). replace is a put that requires the newest version that the benchmark has seen (--if-version). restore
      restores one of the three versions before that. With --operations the files are in directories of 50, and each ls lists
      one directory. A refused operation (the file exists, has another version, or is missing) is counted as refused, not as an
      error, and is excluded from latencies and rates.

      --keys sets how the next file is chosen: uniform; zipfian, where few files get most operations (with YCSB's constant,
      0.99); or sequential. --size is one size, a range in which every size is equally likely (4KiB-64KiB), or mixed, which
      resembles typical user files: 25 % of 128 B to 1 KiB, 35 % to 8 KiB, 25 % to 64 KiB, 13 % to 1 MiB and 2 % to 16 MiB,
      median 4.4 KiB, mean 164 KiB.

      The logical clients of a process share one connection to each node. Each client keeps --in-flight operations running.
      --procs spreads the clients over several processes that start together, and merges their histograms. If one of the
      processes fails, the others continue. The result then names it under missingProcesses, and the exit code is that of its
      failure (130 if it was killed). In the history, its unanswered changes have an unknown outcome.

      Without --rate, an operation starts when a slot is free (closed loop). With --rate, operations are due on schedule, and
      the latency of an operation that had to wait for a slot counts from the moment it was due (open loop).

      Operations due during --warm-up are not counted. --until-stable ends the run when the throughput of each of the last 5
      windows of 2 seconds is within 5 % of their mean, or when --duration (then ${PLAN_DEFAULTS.durationUntilStable} by default) is over.
      The figures cover the
      whole run after the warm-up.

      Failed operations are counted as errors, by error code, and are excluded from latencies and rates. Operations with an
      unknown outcome are errors, too, and are also shown separately.

      --check keeps every response in memory. At the end it checks whether some order of the operations explains all responses
      (they are linearizable), and whether each listing showed what had been written. The verdict is ok, violated (exit code 11)
      or unknown (exit code 6: more operations than are kept, or too many orders to try). Each put writes a different content,
      so every response shows which put it comes from. --history writes all operations to a file, including those that wrote the
      files first. \`qdfs check\`, or a checker of your own, can verify it; \`qdfs help check\` explains the format.

      --json prints the result, the conditions of the run, and the figures of each second. --compare takes two files of such
      results. It prints the ratio of each figure, and names each condition that differs. If a file has several results, it uses
      their medians. --histogram writes the latencies of each second in HdrHistogram's log format, and --html writes a report
      with plots.

      --quorum K applies to puts and gets as in \`qdfs put\` and \`qdfs get\`, and the result names their guarantees. If K is below W
      or R, --check may find violations. The cluster's own quorum does not change.

      With --grpc, each process has one connection to one server. There is no restore, and --cleanup leaves the files in the trash.

      --s3 runs the load against an existing bucket of any S3 service. The keys come from AWS_ACCESS_KEY_ID and
      AWS_SECRET_ACCESS_KEY, or from ~/.aws, as for \`qdfs import\`. The run uses a new prefix, qdfs-bench-ID/, and retries no
      write. --timeout limits each request (default: ${REQUEST_TIMEOUT_MS / 1_000}s).
      At the end, also after Ctrl-C, it deletes its objects with all their
      versions. create sends If-None-Match. replace sends If-Match, after a HEAD if it knows no ETag. There is no restore.

      --s3 with --check measures no speed. It sends puts, gets, HEADs, deletes, conditional writes, multipart completions and
      listings to a few contended keys (--files, default: ${S3_CHECK_DEFAULTS.files}; --size, default:
      ${S3_CHECK_DEFAULTS.size}), and reports for each kind of request whether it is linearizable. After --duration, it
      continues for up to ten minutes, until it has enough evidence for each.
    `,
    examples: [
      ["Many readers", "$0 bench --mix read-heavy --clients 32 --duration 10s"],
      [
        "Measure the throughput of 4 KiB puts",
        "$0 bench --only put --clients 1 --in-flight 256 --size 4KiB --files 100000 --warm-up 5s --until-stable",
      ],
      ["Load from four client processes", "$0 bench --mix balanced --procs 4 --clients 16 --in-flight 4"],
      ["Exactly 1,000 operations", "$0 bench --mix write-heavy --count 1000 --cleanup"],
      ["Many clients write one file", "$0 bench --only put --clients 64 --files 1"],
      ["Latency at a fixed load", "$0 bench --mix balanced --rate 2000"],
      ["Realistic file sizes, a few popular files", "$0 bench --mix read-heavy --keys zipfian --size mixed --files 200"],
      ["An HTML report, and histograms for other tools", "$0 bench --html run.html --histogram run.hlog"],
      ["Save the results of two runs", "$0 bench --clients 8 --json > a.json; $0 bench --clients 32 --json > b.json"],
      ["… and compare them", "$0 bench --compare a.json b.json"],
      ["Check that the responses are linearizable", "$0 bench --mix balanced --clients 32 --files 100 --check"],
      [
        "… with deletes, conditional puts, restores and listings",
        "$0 bench --operations get=5,put=2,rm,create,replace,restore,ls --files 100 --check --history run.ndjson",
      ],
      ["Benchmark any S3 service", "$0 bench --s3 http://127.0.0.1:9000/test --mix read-heavy"],
      [
        "Check its consistency through two endpoints",
        "$0 bench --s3 s3://test --endpoint-url http://127.0.0.1:9000,http://127.0.0.1:9002 --check",
      ],
      ["See each operation", "$0 bench --mix balanced --clients 2 --duration 1s --trace"],
    ],
  });

  override readonly grpc = grpcFlag();
  readonly s3 = Option.String("--s3", {
    description:
      "URL use this bucket of any S3 service instead of the cluster: http[s]://HOST[:PORT]/BUCKET[/PREFIX] or s3://BUCKET",
  });
  readonly endpointUrl = Option.Array("--endpoint-url", {
    description: "URL[,…] with --s3 s3://BUCKET: the endpoints of the service, which share the requests",
  });
  readonly profile = Option.String("--profile", { description: "NAME with --s3: the profile in ~/.aws that has the keys" });
  readonly unsignedPayload = Option.Boolean("--unsigned-payload", false, {
    description: "with --s3: send no SHA-256 of the content, which saves CPU time in the client and the service",
  });
  readonly mix = Option.String("--mix", {
    description: `MIX workload: read-heavy, write-heavy, balanced or state-query (default: ${PLAN_DEFAULTS.mix})`,
  });
  readonly only = Option.String("--only", { description: "KIND measure only this, put or get, instead of a mix" });
  readonly operations = Option.String("--operations", {
    description: `KINDS operation types with their weights, instead of a mix: ${KINDS.join(", ")}, as in get=6,put=3,rm`,
  });
  readonly quorum = Option.String("--quorum", {
    description: "K replicas that each put and get waits for (default: the cluster's W and R); gets take only R or 1",
  });
  readonly clients = Option.String("--clients", {
    description: `C number of logical clients, spread over all processes (default: ${PLAN_DEFAULTS.clients}, at least one per process)`,
  });
  readonly inFlight = Option.String("--in-flight", {
    description: `K number of concurrent operations of each client (default: ${PLAN_DEFAULTS.inFlight}; with --rate: ${PLAN_DEFAULTS.inFlightOpenLoop})`,
  });
  readonly procs = Option.String("--procs", {
    description: `K number of client processes (default: ${PLAN_DEFAULTS.procs}, this process)`,
  });
  readonly warmUp = Option.String("--warm-up", { description: "TIME how long to apply load before measuring (default: none)" });
  readonly duration = Option.String("--duration", {
    description: `TIME how long to measure, as in 10s or 5m (default: ${PLAN_DEFAULTS.duration}); with --until-stable the maximum (default: ${PLAN_DEFAULTS.durationUntilStable})`,
  });
  readonly count = Option.String("--count", { description: "K end after this many operations over all clients" });
  readonly untilStable = Option.Boolean("--until-stable", false, { description: "end as soon as the throughput is stable" });
  readonly size = Option.String("--size", {
    description: `SIZE file size: 4KiB, 4KiB-64KiB or mixed (default: ${PLAN_DEFAULTS.size})`,
  });
  readonly files = Option.String("--files", { description: `K number of different files (default: ${PLAN_DEFAULTS.files})` });
  readonly keys = Option.String("--keys", {
    description: `KEYS key distribution: uniform, zipfian or sequential (default: ${PLAN_DEFAULTS.keys})`,
  });
  readonly rate = Option.String("--rate", {
    description: "R operations per second over all clients (default: as many as possible)",
  });
  readonly trace = Option.Boolean("--trace", false, {
    description: "print each operation: client, operation, file, node, version, result",
  });
  readonly history = Option.String("--history", {
    description: "FILE write each operation to this file as a line of JSON, for `qdfs check`",
  });
  readonly histogram = Option.String("--histogram", {
    description: "FILE write latencies to this file, as an HdrHistogram log (.hlog)",
  });
  readonly html = Option.String("--html", { description: "FILE write an HTML report with plots to this file" });
  readonly check = Option.Boolean("--check", false, { description: "check whether the responses are linearizable" });
  readonly cleanup = Option.Boolean("--cleanup", false, { description: "delete the files afterwards, also from the trash" });
  readonly compare = Option.Boolean("--compare", false, { description: "measure nothing; compare the results in files A and B" });
  readonly a = Option.String({ name: "A", required: false });
  readonly b = Option.String({ name: "B", required: false });

  /** With --s3 no cluster is used, and `run` refuses the flags that name one. */
  protected override async requireOneCluster(): Promise<void> {
    const { cluster = "" } = this;
    if (/^\d+$/.test(cluster) && !readClusters().has(cluster))
      throw new QdfsError("BAD_USAGE", `-c names a cluster; for the number of clients, use --clients ${cluster}`);
    if (this.s3 === undefined) await super.requireOneCluster();
  }

  async run(output: Output): Promise<Exit> {
    if (process.env[BENCH_CHILD_ENV] !== undefined) return await this.#serve(output);
    if (this.compare) return await this.#compare(output);
    if (this.a !== undefined) throw surplusArgument();
    const { s3 } = this;
    if (s3 === undefined)
      refuse({ "endpoint-url": this.endpointUrl, profile: this.profile, "unsigned-payload": this.unsignedPayload }, "needs --s3");
    else
      refuse(
        { supernode: this.supernode, cluster: this.cluster, wait: this.wait, grpc: this.grpc, quorum: this.quorum },
        "cannot be combined with --s3",
      );
    if (s3 !== undefined && this.check) return await this.#checkS3(s3, output);
    const plan = planOf({ ...this, history: this.history !== undefined });
    const { trace, history, histogram, html } = this;
    if (trace && plan.procs > 1) {
      throw new QdfsError("BAD_USAGE", "--trace works with one process only; with --procs use --history");
    }
    if (s3 !== undefined) return await this.#measureS3(s3, plan, output);
    this.refuseWithGrpc({ "--operations restore": hasAny(plan.mix, ["restore"]) });
    const args = asFlags({ supernode: this.addresses().join(","), timeout: this.timeout, grpc: this.grpc, quorum: this.quorum });
    const options = {
      files: { history, histogram, html },
      trace,
      args,
      aim: (command: string) => aimAtSameCluster(command, this),
    };
    return await this.#withTarget(plan, (target) => measure(target, plan, output, options));
  }

  #withTarget(plan: BenchPlan, work: (target: BenchTarget) => Promise<Exit>): Promise<Exit> {
    const replicas = parseReplicaCount(this.quorum);
    return this.withFiles(async (files) => {
      const quorum = replicas === undefined ? undefined : await requestQuorumOf(files, plan, replicas);
      return await work(isDirect(files) ? benchTargetOf(files, quorum) : grpcTargetOf(files, quorum));
    });
  }

  async #measureS3(s3: string, plan: BenchPlan, output: Output): Promise<Exit> {
    const { trace, history, histogram, html, profile, timeout, unsignedPayload } = this;
    refuse({ history }, "needs --check when it is used with --s3");
    if (hasAny(plan.mix, ["restore"])) throw new QdfsError("BAD_USAGE", "S3 has no restore; remove it from --operations");
    const service = await openService(s3, this);
    const args = asFlags({
      s3: `s3://${service.bucket}`,
      endpointUrl: service.endpoints.join(","),
      profile,
      timeout,
      unsignedPayload,
    });
    const options = { files: { history, histogram, html }, trace, args };
    // Other processes may have written the files, so the plan says which keys belong to the run.
    const isOwn = (key: string) => isPathOf(service.prefix.slice(0, -1), plan, key);
    return await inOwnPrefix(
      service,
      output,
      (stopped) => measure(new S3Target(service, this), plan, output, { ...options, stopped }),
      isOwn,
    );
  }

  async #checkS3(s3: string, output: Output): Promise<Exit> {
    const { mix, only, operations, procs, keys, rate, trace, histogram, html, history } = this;
    const pacing = { count: this.count, "in-flight": this.inFlight, "warm-up": this.warmUp, "until-stable": this.untilStable };
    const unused = {
      mix,
      only,
      operations,
      procs,
      keys,
      rate,
      trace,
      histogram,
      html,
      ...pacing,
      "unsigned-payload": this.unsignedPayload,
    };
    refuse(unused, "cannot be combined with --s3 --check, which has its own load and measures no speed");
    const { clients, duration, files = S3_CHECK_DEFAULTS.files, size = S3_CHECK_DEFAULTS.size } = this;
    parseCount(files, "--files", 1, CONTENDED_KEYS_MAX);
    const plan = planOf({ clients, duration, files, size });
    const service = await openService(s3, this);
    return await inOwnPrefix(service, output, (stopped) => checkS3(service, plan, output, { history, stopped }));
  }

  /** Runs as a client process of another bench. */
  async #serve(output: Output): Promise<Exit> {
    const runtime = benchRuntime();
    const parent = new Parent((word) => output.row(word), runtime);
    const { job } = await parent.job;
    if (this.s3 === undefined) return await this.#withTarget(job.plan, (target) => serveParent(parent, target, runtime, output));
    return await serveParent(parent, new S3Target(await openService(this.s3, this, `${job.directory}/`), this), runtime, output);
  }

  async #compare(output: Output): Promise<Exit> {
    const { a, b } = this;
    if (a === undefined || b === undefined) {
      throw new QdfsError("BAD_USAGE", "--compare takes two files of results, as `qdfs bench --json` prints them");
    }
    return await compareFiles(a, b, output);
  }
}

/** @throws QdfsError BAD_USAGE if the puts or gets of the plan cannot wait for that many replicas */
async function requestQuorumOf(files: FileAccess, { mix }: BenchPlan, replicas: number): Promise<RequestQuorum> {
  const quorums = await quorumsOf(files);
  return {
    replicas,
    ...(hasAny(mix, ["put", "create", "replace"]) && { put: putGuaranteeFor(replicas, quorums) }),
    ...(hasAny(mix, ["get"]) && { get: consistencyFor(replicas, quorums) === "strong" ? "linearizable" : "eventual" }),
  };
}

/** @throws QdfsError BAD_USAGE if one of these flags was given */
function refuse(flags: Readonly<Record<string, unknown>>, why: string): void {
  const given = Object.keys(flags).find((name) => flags[name] !== undefined && flags[name] !== false);
  if (given !== undefined) throw new QdfsError("BAD_USAGE", `--${given} ${why}`);
}

function surplusArgument(): QdfsError {
  return new QdfsError("BAD_USAGE", "bench takes files only with --compare", {
    hint: "flags describe the load, as in `qdfs bench --mix read-heavy --clients 32`",
  });
}
