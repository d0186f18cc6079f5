import { useState } from "preact/hooks";
import { nodeName } from "../../../../core/base/ids.ts";
import { andList } from "../../../../core/base/text.ts";
import { formatCount, formatDuration, formatMany, formatSize } from "../../../../core/base/units.ts";
import { formatQuorum } from "../../../../core/cluster/quorum/quorum-spec.ts";
import { badCopies } from "../../../../core/views/copies.ts";
import type { ClusterEvent } from "../../../../core/wire/generated/messages.ts";
import type { Moves, Scrub, Severity, Status } from "../../models/model.ts";
import { Loaded } from "../common/loaded.tsx";
import { Failure } from "../common/notice.tsx";
import { Gauge, Mark, Sentence } from "../common/parts.tsx";
import { ask, useAnswer } from "../common/server.ts";
import { dayOf, timeOfDay, when } from "../common/times.ts";
import { type Group, groupsOf, placeOf } from "./node-name.tsx";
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
  const scrubs = useAnswer("scrubs", () => ask<readonly Scrub[]>("scrubs"), AGAIN_MS);
  const events = useAnswer("events", () => ask<readonly ClusterEvent[]>("events"), AGAIN_MS);
  return (
    <>
      <header>
        <h1>Activity</h1>
      </header>
      <section>
        <h2>Running</h2>
        <Loaded from={scrubs}>{(list) => <Running status={status} scrubs={list} />}</Loaded>
      </section>
      {scrubs.answer && <Verified status={status} scrubs={scrubs.answer} />}
      <Loaded from={events}>
        {(list) => <Events status={status} events={isSingleNode(status) ? forSingleNode(list) : list} />}
      </Loaded>
    </>
  );
}

interface ScrubsProps {
  readonly status: Status;
  readonly scrubs: readonly Scrub[];
}

function Running({ status, scrubs }: ScrubsProps) {
  const jobs = jobsOf(status, scrubs);
  const silent = groupsOf(status.nodes).filter(([{ id }]) => !scrubs.some(({ node }) => node === id));
  const unknown = [
    ...(status.stored === null ? ["No SuperNode answers, so rebalancing and conversions are unknown."] : []),
    ...(silent.length > 0 ? [`Nothing is known of the work on ${andList(silent.map(formatGroup))}.`] : []),
  ];
  return (
    <>
      {jobs.length + unknown.length === 0 && <p class="soft">No background work is running.</p>}
      <ul hidden={jobs.length === 0}>
        {jobs.map(({ title, words, done }) => (
          <li class="job" key={title}>
            <div>
              <h3>{title}</h3>
              <p>
                <Sentence>{words}</Sentence>
              </p>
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
      <Failure>{unknown.join(" ") || undefined}</Failure>
    </>
  );
}

function formatGroup([{ id, place, machine }, ...others]: Group): string {
  return others.length > 0 ? `the machine ${machine}` : labelOf(id, place);
}

function labelOf(id: string, place: string): string {
  return place === "" ? id : `${id} (${place})`;
}

function forSingleNode(events: readonly ClusterEvent[]): readonly ClusterEvent[] {
  const words = "files cannot be read or written";
  return events
    .filter(({ kind }) => !CLUSTER_EVENTS.test(kind))
    .map((event) => (/^files-(stopped|unavailable)$/.test(event.kind) ? { ...event, words } : event));
}

/** The background jobs that are running now. */
function jobsOf(status: Status, scrubs: readonly Scrub[]): readonly Job[] {
  const { moves, nodes, nextQuorum, storage } = status;
  const late = nodes.filter(({ behind }) => behind !== null && behind > 0);
  return [
    ...late.map(({ id, place, behind, mayLackCopies }) => ({
      title: `${labelOf(id, place)} is catching up`,
      words: `${formatMany(behind ?? 0, "change")} to compare with its peers${mayLackCopies ? "; waiting for room on its disk" : ""}`,
    })),
    ...(moves === null ? [] : [moving(moves, nextQuorum)]),
    ...(storage?.work === undefined ? [] : [{ title: `Storing large files as ${storage.code}`, words: storage.work }]),
    ...scrubs
      .filter(({ isRunning }) => isRunning)
      .map(({ node, sizeBytes, sizeBytesTotal, found, repaired }) => ({
        title: `${labelOf(node, placeOf(status, node))} is scrubbing its disk`,
        // The total is an estimate, and means nothing once the scrub has reached it.
        words: `${formatSize(sizeBytes)} ${sizeBytes < sizeBytesTotal ? `of about ${formatSize(sizeBytesTotal)}` : "so far"}; ${formatFound(found, repaired)}`,
        done: sizeBytes < sizeBytesTotal ? sizeBytes / sizeBytesTotal : undefined,
      })),
  ];
}

function moving(moves: Moves, next: Status["nextQuorum"]): Job {
  const { moving, waiting, moved, sizeBytes, waitsFor, copied = 0, remainingMs = 0 } = moves;
  const all = moving + waiting + moved;
  const parts = [
    `${formatSize(sizeBytes)} copied`,
    ...(remainingMs > 0 ? [`about ${formatDuration(Math.ceil(remainingMs / 1_000) * 1_000)} to go`] : []),
  ];
  return {
    title: next ? `Changing the quorum to ${formatQuorum({ ...next, name: "custom" })}` : "Rebalancing files between the nodes",
    words: [...parts, ...waitsFor.map((what) => `waiting: ${what}`)].join("; "),
    done: all === 0 ? 0 : Math.max(moved, copied) / all,
  };
}

function formatFound(found: number, repaired: number): string {
  return found === 0 ? "no damage found" : `${badCopies(found)} found, ${formatCount(repaired)} repaired`;
}

/** The result of each DataNode's last complete scrub. Nodes without a finding share a line. */
function Verified({ status, scrubs }: ScrubsProps) {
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
                {labelOf(node, placeOf(status, node))}: {formatFound(found, repaired)}
              </span>
              <small>{when(finishedAtMs)}</small>
            </li>
          ))}
      </ul>
    </section>
  );
}

const SHOWN = { all: "All events", warnings: "Warnings" };

function Events({ status, events }: { readonly status: Status; readonly events: readonly ClusterEvent[] }) {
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
      {wanted.length === 0 && (
        <p class="soft">{events.length === 0 ? "No events yet." : "None of the recent events is a warning."}</p>
      )}
      {[...days].map(([day, ofDay]) => (
        <section key={day}>
          <h3>{day}</h3>
          <ol class="events">
            {ofDay.map(({ serial, atMs, severity, words, node }) => (
              <li key={serial}>
                <time class="soft">{timeOfDay(atMs)}</time>
                {isSevere(severity) ? <Mark severity={severity} /> : <span />}
                <span>
                  {words} <small class="soft">{placeUnlessNamed(status, node, words)}</small>
                </span>
              </li>
            ))}
          </ol>
        </section>
      ))}
    </section>
  );
}

function placeUnlessNamed(status: Status, node: number, words: string): string {
  const place = node === 0 ? "" : placeOf(status, nodeName(node));
  return words.includes(place) ? "" : place;
}

function isSevere(severity: string): severity is Severity {
  return severity === "warning" || severity === "critical";
}
