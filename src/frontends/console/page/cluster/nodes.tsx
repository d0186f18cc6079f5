import { shellCommand } from "../../../../core/base/shell.ts";
import { formatCount, formatDuration, formatMany, formatShareOfFiles } from "../../../../core/base/units.ts";
import type { Node, ResponseTimes, Status, SuperNode } from "../../models/model.ts";
import { Command, Disk, State } from "../common/parts.tsx";
import { ask, useAnswer } from "../common/server.ts";
import { formatBehind, isSingleNode } from "./overview.tsx";
import { Plots } from "./plots.tsx";

const AGAIN_MS = 5_000;

/** Each node's response times as most of its peers see them. With `node`: how quickly that node answers each peer. */
function useResponseTimes(node = ""): readonly ResponseTimes[] {
  return useAnswer(node, () => ask<readonly ResponseTimes[]>("response-times", { node }), AGAIN_MS).answer ?? [];
}

function milliseconds(ms: number | null | undefined): string {
  return ms ? formatDuration(ms) : "unknown";
}

export function Nodes({ status }: { readonly status: Status }) {
  const { nodes, addition, laterAdditions } = status;
  const hasPeers = !isSingleNode(status);
  const hasZones = nodes.some(({ zone }) => zone !== "");
  const times = new Map(useResponseTimes().map((one) => [one.node, one]));
  return (
    <>
      <header>
        <h1>Nodes</h1>
      </header>
      <div class="scroll">
        <table>
          <thead>
            <tr>
              <th>Node</th>
              <th>State</th>
              <th class="wide">Address and directory</th>
              {hasZones && <th class="wide">Zone</th>}
              <th class="number wide">Operations/s</th>
              {hasPeers && <th class="number">Write latency</th>}
              {hasPeers && <th class="number wide">Replication lag</th>}
              <th class="wide">Disk</th>
              <th>Impact if it fails</th>
            </tr>
          </thead>
          <tbody>
            {nodes.map((node) => (
              <tr key={node.id}>
                <td>
                  <a href={`#/nodes/${node.id}`}>{node.id}</a>
                </td>
                <td>
                  <State severity={node.severity}>{node.state}</State>
                </td>
                <td class="wide place">
                  {node.address}
                  <small>{node.directory}</small>
                </td>
                {hasZones && <td class="wide">{node.zone}</td>}
                <td class="number wide">{node.opsPerSec === null ? "" : formatCount(Math.round(node.opsPerSec))}</td>
                {hasPeers && <td class="number">{milliseconds(times.get(node.id)?.storeMs)}</td>}
                {hasPeers && <td class="number wide">{node.behind === null ? "unknown" : formatMany(node.behind, "change")}</td>}
                <td class="wide">
                  <Disk {...node} />
                </td>
                <td>{node.ifItDied}</td>
              </tr>
            ))}
          </tbody>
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
  const { partitions, leads, behind, ifItDied, severity, state, address, version } = node;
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
        <p class="soft place">{[address, node.directory, node.zone, version && `qdfs ${version}`].filter(Boolean).join(", ")}</p>
      </header>
      <dl class="facts">
        <div>
          <dt>Impact if it fails</dt>
          <dd>
            {ifItDied ?? "it is already down"}
            {hasPeers && <small>in addition to current failures</small>}
          </dd>
        </div>
        {hasPeers && (
          <div>
            <dt>Has a copy of</dt>
            <dd>
              {shareOfFiles(partitions)}
              {leads !== null && <small>coordinates the writes of {shareOfFiles(leads)}</small>}
            </dd>
          </div>
        )}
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
              {formatBehind(behind)}
              <small>compared with its peers</small>
            </dd>
          </div>
        )}
      </dl>
      <Plots node={id} key={id} />
      <Peers node={id} key={`peers ${id}`} />
      {hasPeers && <Leaving node={node} />}
    </>
  );
}

function Peers({ node }: { readonly node: string }) {
  const times = useResponseTimes(node);
  if (times.length === 0) return null;
  return (
    <section>
      <h2>Latency measured by its peers</h2>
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
                  <a href={`#/nodes/${peer}`}>{peer}</a>
                </td>
                <td class="number">{milliseconds(lookUpMs)}</td>
                <td class="number">{milliseconds(storeMs)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  );
}

function Leaving({ node: { id } }: { readonly node: Node }) {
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
