import {
  formatCount,
  formatDuration,
  formatFiles,
  formatMany,
  formatShareOfFiles,
  formatSize,
} from "../../../../core/base/units.ts";
import type { Backup, Capacity, Mirror, Node, ShownFinding, Status } from "../../models/model.ts";
import { FirstSteps } from "../common/first-steps.tsx";
import { Command, Copies, Disk, Gauge, Mark, NEARLY_FULL, Sentence, State } from "../common/parts.tsx";
import { routeOf } from "../common/routes.ts";
import { useAnswer } from "../common/server.ts";
import { type Group, groupsOf, NodeNames } from "./node-name.tsx";

/** If there are more nodes, only those with a problem are shown. The table of nodes has them all. */
const NODES_MAX = 12;

export function Overview({ status }: { readonly status: Status }) {
  const { headline, findings, partitions } = status;
  // The cards and the plots are not in the first script, so that the state of the cluster, or a folder, appears quickly.
  const Plots = useAnswer("plots", () => import("./plots.tsx")).answer?.Plots;
  const StoreCards = useAnswer("cards", () => import("./store-cards.tsx")).answer?.StoreCards;
  const isLarge = status.nodes.length > NODES_MAX;
  const groups = groupsOf(status.nodes).filter(([{ severity }]) => !isLarge || severity !== "note");
  const wrong = findings.filter(({ severity }) => severity !== "note");
  const notes = findings.filter(({ severity }) => severity === "note");
  const zones = [...new Set(groups.map(([{ zone }]) => zone))].sort();
  return (
    <>
      <header class="health">
        <Mark severity={headline.severity} />
        <div>
          <h1>
            <Sentence>{headline.sentence}</Sentence>
          </h1>
          {headline.risk && <p class="warning">{headline.risk}</p>}
          {wrong.length > 0 && <p class="soft">The checks have found {formatMany(wrong.length, "problem")}, listed below.</p>}
        </div>
      </header>
      {headline.severity !== "critical" && partitions.all > 0 && <FirstSteps isEmpty={status.stored?.files === 0} />}
      <Summary status={status} />
      {wrong.length > 0 && <Findings findings={wrong} label="What to do" />}
      {StoreCards && partitions.all > 0 && status.stored !== null && <StoreCards status={status} key={headline.sentence} />}
      {status.mirrors?.length ? <Mirrors mirrors={status.mirrors} /> : null}
      {Plots && partitions.all > 0 && <Plots />}
      <section hidden={status.nodes.length === 0 || isSingleNode(status)}>
        <h2>Nodes</h2>
        {isLarge && (
          <p>
            {formatCount(status.nodes.length - groups.flat().length)} are up.{" "}
            <a href="#/nodes">Show all {formatCount(status.nodes.length)}</a>
          </p>
        )}
        <div class={zones.length > 1 ? "zones" : "zones one"}>
          {zones.map((zone) => (
            <section class="zone" key={zone} aria-label={zone || "Nodes"}>
              {zone !== "" && <h3>{zone}</h3>}
              {groups
                .filter(([node]) => node.zone === zone)
                .map((group) =>
                  group.length > 1 ? (
                    <MachineCard status={status} nodes={group} key={group[0].id} />
                  ) : (
                    <NodeCard node={group[0]} key={group[0].id} />
                  ),
                )}
            </section>
          ))}
        </div>
      </section>
      {notes.length > 0 && (
        <details>
          <summary>{formatMany(notes.length, "note")}: for information only</summary>
          <Findings findings={notes} label="Notes" />
        </details>
      )}
    </>
  );
}

/** With one DataNode and one copy, partitions and quorums explain nothing, so the views leave them out. */
export function isSingleNode({ nodes, quorum }: Status): boolean {
  return nodes.length === 1 && quorum.n === 1;
}

function Summary({ status }: { readonly status: Status }) {
  const { partitions, quorum, superNodes, storage, stored, backup } = status;
  const { n } = quorum;
  return (
    <dl class="facts">
      {partitions.all > 0 && <FaultTolerance status={status} />}
      {!isSingleNode(status) && (
        <div>
          <dt>Copies</dt>
          <dd>
            {formatCount(n)} of each {storage === null ? "file" : "small file"}
            <small>{formatCopiesState(status)}</small>
          </dd>
        </div>
      )}
      {storage !== null && (
        <div>
          <dt>Large files</dt>
          <dd class={storage.severity === "note" ? "" : storage.severity}>
            as {storage.code}
            <small>{storage.words}</small>
          </dd>
        </div>
      )}
      {superNodes !== null && (
        <div>
          <dt>SuperNodes</dt>
          <dd class={superNodes.severity === "note" ? "" : superNodes.severity}>
            {superNodes.leader}
            <small>{superNodes.margin}</small>
          </dd>
        </div>
      )}
      <div>
        <dt>Stored</dt>
        <dd>
          {stored === null ? "unknown" : formatSize(stored.sizeBytes)}
          <small>{stored === null ? "no SuperNode answers" : formatFiles(stored.files)}</small>
          {stored?.savedBytes ? <small>compression saves {formatSize(stored.savedBytes)} of that</small> : null}
        </dd>
      </div>
      <div>
        <dt>Capacity</dt>
        {status.capacity === null ? <dd>unknown</dd> : <TotalCapacity capacity={status.capacity} all={status.nodes} />}
      </div>
      <div>
        <dt>Forecast</dt>
        {status.forecast === null ? <dd>unknown</dd> : <Forecast warnings={status.forecast} />}
      </div>
      <div>
        <dt>Last backup</dt>
        {backup === null ? <dd>unknown</dd> : <LastBackup backup={backup} isNeeded={status.headline.risk !== undefined} />}
      </div>
    </dl>
  );
}

/** DataNodes report only warnings, and have none before they have measured enough. So the lack of one promises no room. */
function Forecast({ warnings }: { readonly warnings: readonly string[] }) {
  const [first] = warnings;
  return (
    <dd class={first && "warning"}>
      {first === undefined ? "No warning" : `${formatMany(warnings.length, "node")} short of space`}
      <small>{first ?? "looks 30 days ahead, after 12 days of use"}</small>
    </dd>
  );
}

function LastBackup({ backup: { newest, hasProblem }, isNeeded }: { readonly backup: Backup; readonly isNeeded: boolean }) {
  return (
    <dd class={hasProblem || isNeeded ? "warning" : ""}>
      {newest === null ? "never" : `${formatDuration(Math.round(newest.ageMs))} ago`}
      <small>{newest === null ? "make one with qdfs backup --to" : `to ${newest.target}`}</small>
    </dd>
  );
}

/** The file systems of one machine may share their free space, so their sum is only an upper limit. */
function TotalCapacity({ capacity, all }: { readonly capacity: Capacity; readonly all: readonly Node[] }) {
  const { usedBytes, capacityBytes, roomBytes, nodes, mayShareDisks } = capacity;
  const done = usedBytes / Math.max(1, capacityBytes);
  const areAllFull = all.every(({ isFull }) => isFull);
  const isFull = areAllFull || done >= NEARLY_FULL;
  return (
    <dd class={isFull ? "warning" : ""} title={mayShareDisks ? "File systems in one pool each count its free space." : undefined}>
      {mayShareDisks && "up to "}
      {formatSize(capacityBytes)}
      {isFull && (areAllFull ? ", full" : ", nearly full")}
      <Gauge done={done} isFull={isFull} />
      <small>
        {formatSize(usedBytes)} used{nodes < all.length && ` on ${formatCount(nodes)} of ${formatMany(all.length, "node")}`}; room
        for {mayShareDisks ? "at most" : "about"} {formatSize(roomBytes)} of files
      </small>
    </dd>
  );
}

function Mirrors({ mirrors }: { readonly mirrors: readonly Mirror[] }) {
  return (
    <section>
      <h2>Mirrors</h2>
      <ul class="list">
        {mirrors.map(({ bucket, source, severity, state, behindMs }) => (
          <li key={bucket}>
            <span>
              <a href={routeOf("buckets", `/${bucket}`)}>{bucket}</a>
              <small>A copy of {source}</small>
              <small>
                {behindMs === null ? "Not complete yet" : `Complete as of ${formatDuration(Math.round(behindMs))} ago`}
              </small>
            </span>
            <State severity={severity}>{state}</State>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** How many more disks can fail before a request fails. */
function FaultTolerance({ status: { headline, spare, quorum, storage } }: { readonly status: Status }) {
  const isSingleCopy = quorum.n === 1 && storage === null;
  return (
    <div>
      <dt>Fault tolerance</dt>
      <dd class={spare.disks <= 0 && !isSingleCopy && headline.severity !== "note" ? headline.severity : ""}>
        {isSingleCopy ? "No redundancy" : spare.verdict} {!isSingleCopy && <Copies {...spare} />}
        <small>{isSingleCopy ? "keep a backup of your files" : spare.words}</small>
      </dd>
    </div>
  );
}

function formatCopiesState({ partitions: { all, short }, nodes }: Status): string {
  if (all === 0) return "as soon as there are enough nodes";
  const cramped = nodes.filter(({ mayLackCopies }) => mayLackCopies).length;
  const lacks = [
    ...(short > 0 ? [`a copy of ${formatShareOfFiles(short, all)} is unavailable`] : []),
    ...(cramped > 0 ? [`copies may be missing on ${formatMany(cramped, "node")} without room`] : []),
  ];
  return lacks.join("; ") || "all copies are available";
}

function Findings({ findings, label }: { readonly findings: readonly ShownFinding[]; readonly label: string }) {
  return (
    <ol class="findings" aria-label={label}>
      {findings.map(({ id, severity, what, details, fixes }) => (
        <li class="finding" key={id}>
          <Mark severity={severity} />
          <div>
            <h2>
              <Sentence>{what}</Sentence>
            </h2>
            {details.map((detail, at) => (
              <p key={at}>
                <Sentence>{detail}</Sentence>
              </p>
            ))}
          </div>
          <div class="fixes">
            {fixes.map(({ command, remark }) => (
              <div key={command + remark}>
                {remark !== "" && <small>{remark}</small>}
                <Command>{command}</Command>
              </div>
            ))}
          </div>
        </li>
      ))}
    </ol>
  );
}

function MachineCard({ status, nodes }: { readonly status: Status; readonly nodes: Group }) {
  return (
    <div class="node warning">
      <span class="row apart">
        <strong>{nodes[0].machine}</strong>
        <State severity="warning">no disk answers</State>
      </span>
      <NodeNames status={status} nodes={nodes} />
    </div>
  );
}

function NodeCard({ node }: { readonly node: Node }) {
  const { id, place, answers, severity, state, opsPerSec, ifItDied } = node;
  return (
    <a class={`node ${severity}`} href={`#/nodes/${id}`}>
      <span class="row apart">
        <strong>{id}</strong>
        <State severity={severity}>{state}</State>
      </span>
      <small class="soft place">{place}</small>
      <dl hidden={!answers}>
        <dt>Load</dt>
        <dd>{opsPerSec === null ? "unknown" : `${formatMany(Math.round(opsPerSec), "operation")}/s`}</dd>
        <dt>Lag</dt>
        <dd>{formatBehind(node)}</dd>
        <dt>Disk</dt>
        <dd>
          <Disk {...node} />
        </dd>
      </dl>
      {ifItDied !== null && <span class="death">If it fails: {ifItDied}</span>}
    </a>
  );
}

export function formatBehind({ behind, mayLackCopies }: Node): string {
  if (mayLackCopies) return "may lack copies";
  if (behind === null) return "unknown";
  return behind === 0 ? "up to date" : formatMany(behind, "change");
}
