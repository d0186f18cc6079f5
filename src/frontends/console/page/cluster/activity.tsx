import { useState } from "preact/hooks";
import { formatCount, formatDuration, formatMany, formatSize } from "../../../../core/base/units.ts";
import { badCopies } from "../../../../core/views/copies.ts";
import type { ClusterEvent } from "../../../../core/wire/generated/messages.ts";
import type { Moves, Node, Scrub, Severity, Status } from "../../models/model.ts";
import { Gauge, Mark } from "../common/parts.tsx";
import { ask, useAnswer } from "../common/server.ts";
import { dayOf, timeOfDay, when } from "../common/times.ts";
import { isSingleNode } from "./overview.tsx";

const AGAIN_MS = 5_000;
/** The kinds of events that mean nothing on a server with one DataNode. */
const CLUSTER_EVENTS = /^(store-level|rebalance-|quorum-)/;

interface Job {
  readonly title: string;
  readonly words: string;
  /** Progress from 0 to 1, or undefined if it is unknown. */
  readonly done?: number;
}

export function Activity({ status }: { readonly status: Status }) {
  const { moves, nodes } = status;
  const scrubs = useAnswer("scrubs", () => ask<readonly Scrub[]>("scrubs"), AGAIN_MS);
  const events = useAnswer("events", () => ask<readonly ClusterEvent[]>("events"), AGAIN_MS);
  const shown = isSingleNode(status) ? forSingleNode(events.answer ?? []) : (events.answer ?? []);
  const jobs = jobsOf(moves, nodes, scrubs.answer ?? []);
  return (
    <>
      <header>
        <h1>Activity</h1>
      </header>
      <section>
        <h2>Running</h2>
        {jobs.length === 0 && <p class="soft">No background work is running.</p>}
        <ul>
          {jobs.map(({ title, words, done }) => (
            <li class="job" key={title}>
              <div>
                <h3>{title}</h3>
                <p>{words}</p>
              </div>
              {done !== undefined && (
                <div>
                  <Gauge done={done} />
                  <p>{Math.floor(done * 100)} %</p>
                </div>
              )}
            </li>
          ))}
        </ul>
      </section>
      <Verified scrubs={scrubs.answer ?? []} />
      {events.failure === undefined ? <Events events={shown} /> : <p class="banner warning">{events.failure}</p>}
    </>
  );
}

function forSingleNode(events: readonly ClusterEvent[]): readonly ClusterEvent[] {
  const words = "files cannot be read or written";
  return events
    .filter(({ kind }) => !CLUSTER_EVENTS.test(kind))
    .map((event) => (/^files-(stopped|unavailable)$/.test(event.kind) ? { ...event, words } : event));
}

/** The background jobs that are running now. */
function jobsOf(moves: Moves | null, nodes: readonly Node[], scrubs: readonly Scrub[]): readonly Job[] {
  const late = nodes.filter(({ behind }) => behind !== null && behind > 0);
  return [
    ...late.map(({ id, behind }) => ({
      title: `${id} is catching up`,
      words: `${formatMany(behind ?? 0, "change")} to compare with its peers`,
    })),
    ...(moves === null ? [] : [moving(moves)]),
    ...scrubs
      .filter(({ isRunning }) => isRunning)
      .map(({ node, sizeBytes, sizeBytesTotal, found, repaired }) => ({
        title: `${node} is scrubbing its disk`,
        words: `${formatSize(sizeBytes)} of ${formatSize(sizeBytesTotal)}; ${formatFound(found, repaired)}`,
        done: sizeBytesTotal === 0 ? 1 : sizeBytes / sizeBytesTotal,
      })),
  ];
}

function moving({ moving, waiting, moved, sizeBytes, waitsFor, copied = 0, remainingMs = 0 }: Moves): Job {
  const all = moving + waiting + moved;
  const parts = [
    `${formatSize(sizeBytes)} copied`,
    ...(remainingMs > 0 ? [`about ${formatDuration(Math.ceil(remainingMs / 1_000) * 1_000)} to go`] : []),
  ];
  return {
    title: "Rebalancing files between the nodes",
    words: [...parts, ...waitsFor].join("; "),
    done: all === 0 ? 0 : Math.max(moved, copied) / all,
  };
}

function formatFound(found: number, repaired: number): string {
  return found === 0 ? "no damage found" : `${badCopies(found)} found, ${formatCount(repaired)} repaired`;
}

/** The result of each DataNode's last complete scrub. Nodes without a finding share a line. */
function Verified({ scrubs }: { readonly scrubs: readonly Scrub[] }) {
  const done = scrubs.filter(({ finishedAtMs }) => finishedAtMs > 0);
  if (done.length === 0) return null;
  const clean = done.filter(({ found }) => found === 0);
  return (
    <section>
      <h2>Last scrub</h2>
      <ul class="list">
        {clean.length > 0 && (
          <li>
            <span>
              {formatMany(clean.length, "node")}: {formatFound(0, 0)}
            </span>
            <small>the oldest result is from {when(Math.min(...clean.map(({ finishedAtMs }) => finishedAtMs)))}</small>
          </li>
        )}
        {done
          .filter(({ found }) => found > 0)
          .map(({ node, finishedAtMs, found, repaired }) => (
            <li key={node}>
              <span>
                {node}: {formatFound(found, repaired)}
              </span>
              <small>{when(finishedAtMs)}</small>
            </li>
          ))}
      </ul>
    </section>
  );
}

const SHOWN = { all: "All events", warnings: "Warnings" };

function Events({ events }: { readonly events: readonly ClusterEvent[] }) {
  const [shown, show] = useState("all");
  const wanted = events.filter(({ severity }) => shown === "all" || severity !== "note").toReversed();
  const days = Map.groupBy(wanted, ({ atMs }) => dayOf(atMs));
  return (
    <section>
      <div class="row apart">
        <h2>Events</h2>
        <select aria-label="Show" value={shown} onChange={(event) => show(event.currentTarget.value)}>
          {Object.entries(SHOWN).map(([value, words]) => (
            <option value={value} key={value}>
              {words}
            </option>
          ))}
        </select>
      </div>
      {wanted.length === 0 && <p class="soft">No events yet.</p>}
      {[...days].map(([day, ofDay]) => (
        <section key={day}>
          <h3>{day}</h3>
          <ol class="events">
            {ofDay.map(({ serial, atMs, severity, words }) => (
              <li key={serial}>
                <time class="soft">{timeOfDay(atMs)}</time>
                {isSevere(severity) ? <Mark severity={severity} /> : <span />}
                <span>{words}</span>
              </li>
            ))}
          </ol>
        </section>
      ))}
    </section>
  );
}

function isSevere(severity: string): severity is Severity {
  return severity === "warning" || severity === "critical";
}
