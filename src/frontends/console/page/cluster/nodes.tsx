import { shellCommand } from "../../../../core/base/shell.ts";
import { formatCount, formatDuration, formatFiles, formatShareOfFiles, formatSize } from "../../../../core/base/units.ts";
import type { DrainPreview, Node, ResponseTimes, Status, SuperNode } from "../../models/model.ts";
import { Loaded } from "../common/loaded.tsx";
import { Command, Disk, Sentence, State } from "../common/parts.tsx";
import { ask, type Reading, useAnswer } from "../common/server.ts";
import { NodeFileList } from "./node-files.tsx";
import { type Group, groupsOf, NodeName, NodeNames } from "./node-name.tsx";
import { formatBehind, isSingleNode } from "./overview.tsx";
import { Plots } from "./plots.tsx";

const AGAIN_MS = 5_000;

/** Each node's response times as most of its peers see them. With `node`: how quickly that node answers each peer. */
function useResponseTimes(node = ""): Reading<readonly ResponseTimes[]> {
  return useAnswer(node, () => ask<readonly ResponseTimes[]>("response-times", { node }), AGAIN_MS);
}

function milliseconds(ms: number | null | undefined): string {
  return ms ? formatDuration(ms) : "unknown";
}

export function Nodes({ status }: { readonly status: Status }) {
  const { nodes, addition, laterAdditions } = status;
  const hasPeers = !isSingleNode(status);
  const hasZones = nodes.some(({ zone }) => zone !== "");
  const times = useResponseTimes().answer;
  const storeMs = ({ id, answers }: Node) => (answers ? times?.find(({ node }) => node === id)?.storeMs : null);
  const machineRow = (group: Group) => (
    <tr key={group[0].id}>
      <td>
        <strong>{group[0].machine}</strong>
      </td>
      <td colSpan={5 + Number(hasZones) + 2 * Number(hasPeers)}>
        <State severity="warning">no disk answers</State>
        <NodeNames status={status} nodes={group} />
      </td>
    </tr>
  );
  const nodeRow = (node: Node) => (
    <tr key={node.id}>
      <td>
        <NodeName status={status} id={node.id} />
      </td>
      <td>
        <State severity={node.severity}>{node.state}</State>
      </td>
      <td class="wide">{node.address}</td>
      {hasZones && <td class="wide">{node.zone}</td>}
      <td class="number wide">{node.opsPerSec === null ? "unknown" : formatCount(Math.round(node.opsPerSec))}</td>
      {hasPeers && <td class="number">{milliseconds(storeMs(node))}</td>}
      {hasPeers && <td class="number wide">{formatBehind(node)}</td>}
      <td class="wide disk">
        <Disk {...node} />
      </td>
      <td>{node.ifItDied}</td>
    </tr>
  );
  return (
    <>
      <header>
        <h1>Nodes</h1>
      </header>
      <div class="scroll">
        <table>
          <thead>
            <tr>
              <th>Node and disk</th>
              <th>State</th>
              <th class="wide">Address</th>
              {hasZones && <th class="wide">Zone</th>}
              <th class="number wide">Operations/s</th>
              {hasPeers && <th class="number">Write latency</th>}
              {hasPeers && <th class="number wide">Replication lag</th>}
              <th class="wide">Space</th>
              <th>Impact if it fails</th>
            </tr>
          </thead>
          <tbody>{groupsOf(nodes).map((group) => (group.length > 1 ? machineRow(group) : nodeRow(group[0])))}</tbody>
        </table>
      </div>
      {hasPeers && <SuperNodes list={status.superNodeList} />}
      <section>
        <h2>Add a node</h2>
        <p class="soft">A new node gets its share of the files at once, while the cluster keeps serving.</p>
        {[addition, ...laterAdditions].map(({ command, remark }) => (
          <div key={command}>
            {remark !== "" && <p class="soft">{remark}:</p>}
            <Command>{command}</Command>
          </div>
        ))}
      </section>
    </>
  );
}

function SuperNodes({ list }: { readonly list: readonly SuperNode[] }) {
  return (
    <section>
      <h2>SuperNodes</h2>
      <div class="scroll">
        <table>
          <thead>
            <tr>
              <th>SuperNode</th>
              <th>State</th>
              <th>Address</th>
            </tr>
          </thead>
          <tbody>
            {list.map(({ id, severity, state, address }) => (
              <tr key={id}>
                <td>{id}</td>
                <td>
                  <State severity={severity}>{state}</State>
                </td>
                <td class="place">{address}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

export function OneNode({ status, id }: { readonly status: Status; readonly id: string }) {
  const node = status.nodes.find((one) => one.id === id);
  if (node === undefined)
    return (
      <header>
        <a href="#/nodes">Nodes</a>
        <h1>There is no {id} in this cluster.</h1>
      </header>
    );
  const { assigned, leads, ifItDied, severity, state, address, version } = node;
  const hasPeers = !isSingleNode(status);
  const shareOfFiles = (count: number): string => formatShareOfFiles(count, status.partitions.all);
  return (
    <>
      <header>
        <nav aria-label="Breadcrumb">
          <a href="#/nodes">Nodes</a>
        </nav>
        <div class="row">
          <h1>{id}</h1>
          <State severity={severity}>{state}</State>
        </div>
        <p class="soft place">{[node.place, address, node.zone, version && `qdfs ${version}`].filter(Boolean).join(", ")}</p>
      </header>
      <dl class="facts">
        <div>
          <dt>Impact if it fails</dt>
          <dd>
            {ifItDied ?? "it is already down"}
            {hasPeers && node.answers && <small>in addition to current failures</small>}
          </dd>
        </div>
        <div>
          <dt>Should hold</dt>
          <dd>
            {assigned === null ? "unknown" : `${formatFiles(assigned.files)}, ${formatSize(assigned.sizeBytes)}`}
            {hasPeers && node.answers && leads !== null && <small>coordinates the writes of {shareOfFiles(leads)}</small>}
          </dd>
        </div>
        <div>
          <dt>Disk</dt>
          <dd>
            <Disk {...node} />
          </dd>
        </div>
        {hasPeers && (
          <div>
            <dt>Replication lag</dt>
            <dd>
              {formatBehind(node)}
              <small>compared with its peers</small>
            </dd>
          </div>
        )}
      </dl>
      {node.answers && <Plots node={id} />}
      {node.answers && hasPeers && <Peers status={status} node={id} />}
      <NodeFileList node={node} hasPeers={hasPeers} />
      {node.answers && hasPeers && <Leaving node={node} />}
    </>
  );
}

function Peers({ status, node }: { readonly status: Status; readonly node: string }) {
  const table = (times: readonly ResponseTimes[]) => (
    <div class="scroll">
      <table class="peers">
        <thead>
          <tr>
            <th>Peer</th>
            <th class="number">Read latency</th>
            <th class="number">Write latency</th>
          </tr>
        </thead>
        <tbody>
          {times.map(({ node: peer, lookUpMs, storeMs }) => (
            <tr key={peer}>
              <td>
                <NodeName status={status} id={peer} />
              </td>
              <td class="number">{milliseconds(lookUpMs)}</td>
              <td class="number">{milliseconds(storeMs)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
  return (
    <section>
      <h2>Latency measured by its peers</h2>
      <Loaded from={useResponseTimes(node)}>
        {(times) => (times.length === 0 ? <p class="soft">No peer that is up has measured it.</p> : table(times))}
      </Loaded>
    </section>
  );
}

function Leaving({ node: { id } }: { readonly node: Node }) {
  const { answer } = useAnswer(id, () => ask<DrainPreview>("drain", { node: id }), AGAIN_MS);
  if (answer === undefined) return null;
  if (answer.refusal !== null)
    return (
      <section>
        <h2>This node cannot be drained now</h2>
        <p class="soft">
          <Sentence>{answer.refusal}</Sentence>.
        </p>
      </section>
    );
  return (
    <section>
      <h2>Drain this node</h2>
      <p class="soft">
        Its files move to the other nodes first, and stay readable and writable meanwhile. Preview the drain with:
      </p>
      <Command>{shellCommand`qdfs drain ${id} --dry-run`}</Command>
    </section>
  );
}
