/** The cards of the overview that describe what is stored. */
import { useEffect, useRef } from "preact/hooks";
import { formatMany, formatSize } from "../../../../core/base/units.ts";
import { mayChange, reachesAnything } from "../../../../core/views/reach.ts";
import type { BucketSize, StoreSpace, UploadSpace } from "../../models/admin-model.ts";
import type { Bucket, Status } from "../../models/model.ts";
import { Loaded } from "../common/loaded.tsx";
import { Gauge } from "../common/parts.tsx";
import { routeOf } from "../common/routes.ts";
import { ask, type Query, type Reading, useAnswer } from "../common/server.ts";
import { Card } from "../common/summary.tsx";
import { timeOfDay } from "../common/times.ts";
import { formatUploads } from "../common/upload-space.ts";
import { ReachBadge } from "../sharing/public.tsx";

/** A count is repeated after this long, even if the store seems unchanged. */
const AGAIN_MS = 30_000;
/** Counting involves all servers, so the pause after a count is this multiple of its duration. */
const PAUSE_FACTOR = 20;
const ROWS_MAX = 4;

interface Props {
  readonly status: Status;
}

export function StoreCards({ status }: Props) {
  return (
    <div class="cards store">
      <LargestBuckets status={status} />
      <PublicBuckets status={status} />
      <Reclaimable status={status} />
    </div>
  );
}

/** Asks again when the status, which comes every second, shows that the store has changed. */
function useCount<Answer>({ stored, capacity }: Status, call: string, query?: Query, againMs = AGAIN_MS): Reading<Answer> {
  const state = JSON.stringify([stored, formatSize(capacity?.usedBytes ?? 0)]);
  const last = useRef<{ readonly state: string; readonly dueMs: number } | undefined>(undefined);
  const reading = useAnswer(call, async () => {
    const beganMs = Date.now();
    const answer = await ask<Answer>(call, query);
    last.current = { state, dueMs: Date.now() + PAUSE_FACTOR * (Date.now() - beganMs) };
    return answer;
  });
  useEffect(() => {
    if (last.current === undefined || Date.now() < last.current.dueMs) return;
    if (last.current.state === state && Date.now() < reading.atMs + againMs) return;
    last.current = undefined;
    reading.again();
  }, [stored]);
  return reading;
}

function Remark({ children }: { readonly children: string | false | undefined }) {
  return children ? <p class="soft">{children}</p> : null;
}

/** Says how old a figure is whose count is too slow to be repeated in time. */
function Age({ of: { answer, atMs } }: { readonly of: Reading<unknown> }) {
  return <Remark>{answer !== undefined && Date.now() > atMs + 2 * AGAIN_MS && `Counted at ${timeOfDay(atMs)}.`}</Remark>;
}

function LargestBuckets({ status }: Props) {
  const sizes = useCount<readonly BucketSize[]>(status, "bucket-sizes");
  const list = (buckets: readonly BucketSize[]) => {
    const counted = buckets.flatMap(({ name, count }) => (count ? { name, ...count } : []));
    counted.sort((a, b) => b.sizeBytes - a.sizeBytes || a.name.localeCompare(b.name));
    const unknown = buckets.length - counted.length;
    return (
      <>
        <ul class="list">
          {counted.slice(0, ROWS_MAX).map(({ name, sizeBytes }) => (
            <li key={name}>
              <a href={routeOf("buckets", `/${name}`)}>{name}</a>
              {formatSize(sizeBytes)}
              <Gauge done={sizeBytes / (counted[0]?.sizeBytes || 1)} />
            </li>
          ))}
        </ul>
        <Remark>{buckets.length === 0 && "There are no buckets yet."}</Remark>
        <Remark>{unknown > 0 && `${formatMany(unknown, "bucket")} cannot be counted at the moment.`}</Remark>
      </>
    );
  };
  return (
    <Card heading="Largest buckets" action={<a href="#/buckets">Show all</a>}>
      <Loaded from={sizes} doing="Counting">
        {list}
      </Loaded>
      <Age of={sizes} />
    </Card>
  );
}

function PublicBuckets({ status }: Props) {
  const reading = useCount<readonly Bucket[]>(status, "buckets");
  const list = (buckets: readonly Bucket[]) => {
    const known = buckets.flatMap(({ name, everybody }) => (everybody ? { name, everybody } : []));
    const open = known.filter(({ everybody }) => reachesAnything(everybody));
    open.sort((a, b) => Number(mayChange(b.everybody)) - Number(mayChange(a.everybody)));
    const [closed, unknown] = [known.length - open.length, buckets.length - known.length];
    const rest =
      open.length + unknown === 0
        ? "No bucket is public."
        : closed > 0 && `${formatMany(closed, "other bucket")} ${closed === 1 ? "is" : "are"} private.`;
    return (
      <>
        <ul class="list">
          {open.slice(0, ROWS_MAX).map(({ name, everybody }) => (
            <li key={name} class="row apart">
              <a href={routeOf("buckets", `/${name}`)}>{name}</a>
              <ReachBadge reach={everybody} />
            </li>
          ))}
        </ul>
        {open.length > ROWS_MAX && <a href="#/buckets">Show all {open.length}</a>}
        <Remark>{rest}</Remark>
        <Remark>{unknown > 0 && `${formatMany(unknown, "bucket")} cannot be checked at the moment.`}</Remark>
      </>
    );
  };
  return (
    <Card heading="Public buckets">
      <Loaded from={reading} doing="Checking">
        {list}
      </Loaded>
      <Age of={reading} />
    </Card>
  );
}

function Reclaimable({ status }: Props) {
  const space = useCount<StoreSpace>(status, "store-space");
  // This count reads every disk, so it leaves a resting store alone.
  const uploads = useCount<UploadSpace>(status, "upload-space", { path: "/" }, Number.POSITIVE_INFINITY);
  const list = ({ reclaimable: sizes }: StoreSpace) => {
    if (sizes === undefined) return <Remark>The store cannot be counted at the moment, or not with your token.</Remark>;
    const uploadBytes = uploads.answer?.sizeBytes ?? 0;
    const sumBytes = sizes.trashBytes + sizes.oldVersionBytes + uploadBytes;
    const row = (label: string, sizeBytes: number, words: string = formatSize(sizeBytes)) => (
      <li>
        <span>{label}</span>
        {words}
        <Gauge done={sizeBytes / (sumBytes || 1)} />
      </li>
    );
    return (
      <>
        <ul class="list">
          {row("Trash", sizes.trashBytes)}
          {row("Old versions", sizes.oldVersionBytes)}
          {row("Unfinished uploads", uploadBytes, formatUploads(uploads))}
        </ul>
        <Remark>
          Free it on a bucket's page. What a lock or a bucket's history protects stays, and so does data that is shared with a
          current file.
        </Remark>
      </>
    );
  };
  return (
    <Card heading="Reclaimable space">
      <Loaded from={space} doing="Counting">
        {list}
      </Loaded>
      <Age of={uploads.answer && uploads.atMs < space.atMs ? uploads : space} />
    </Card>
  );
}
