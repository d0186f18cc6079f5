/** The cards of the overview that describe what is stored. Counting involves all servers, so it is repeated only rarely. */
import { formatMany, formatSize } from "../../../../core/base/units.ts";
import { mayChange, reachesAnything } from "../../../../core/views/reach.ts";
import type { BucketSize, StoreSpace } from "../../models/admin-model.ts";
import type { Bucket } from "../../models/model.ts";
import { Gauge } from "../common/parts.tsx";
import { routeOf } from "../common/routes.ts";
import { ask, useAnswer } from "../common/server.ts";
import { Card } from "../common/summary.tsx";
import { ReachBadge } from "../sharing/public.tsx";

const AGAIN_MS = 300_000;
const PUBLIC_AGAIN_MS = 30_000;
const ROWS_MAX = 4;

export function StoreCards() {
  return (
    <div class="cards store">
      <LargestBuckets />
      <PublicBuckets />
      <Reclaimable />
    </div>
  );
}

function Remark({ children }: { readonly children: string | false | undefined }) {
  return children ? <p class="soft">{children}</p> : null;
}

function LargestBuckets() {
  const { answer, failure } = useAnswer("", () => ask<readonly BucketSize[]>("bucket-sizes"), AGAIN_MS);
  const counted = (answer ?? []).flatMap(({ name, count }) => (count ? { name, ...count } : []));
  counted.sort((a, b) => b.sizeBytes - a.sizeBytes || a.name.localeCompare(b.name));
  const unknown = (answer?.length ?? 0) - counted.length;
  return (
    <Card heading="Largest buckets" action={<a href="#/buckets">Show all</a>}>
      <ul class="list">
        {counted.slice(0, ROWS_MAX).map(({ name, sizeBytes }) => (
          <li key={name}>
            <a href={routeOf("buckets", `/${name}`)}>{name}</a>
            {formatSize(sizeBytes)}
            <Gauge done={sizeBytes / (counted[0]?.sizeBytes || 1)} />
          </li>
        ))}
      </ul>
      <Remark>{failure ?? (answer === undefined ? "Counting …" : answer.length === 0 && "There are no buckets yet.")}</Remark>
      <Remark>{unknown > 0 && `${formatMany(unknown, "bucket")} cannot be counted at the moment.`}</Remark>
    </Card>
  );
}

function PublicBuckets() {
  const { answer, failure } = useAnswer("", () => ask<readonly Bucket[]>("buckets"), PUBLIC_AGAIN_MS);
  const known = (answer ?? []).flatMap(({ name, everybody }) => (everybody ? { name, everybody } : []));
  const open = known.filter(({ everybody }) => reachesAnything(everybody));
  open.sort((a, b) => Number(mayChange(b.everybody)) - Number(mayChange(a.everybody)));
  const [closed, unknown] = [known.length - open.length, (answer?.length ?? 0) - known.length];
  const rest =
    open.length + unknown === 0
      ? "No bucket is public."
      : closed > 0 && `${formatMany(closed, "other bucket")} ${closed === 1 ? "is" : "are"} private.`;
  return (
    <Card heading="Public buckets" action={open.length > ROWS_MAX && <a href="#/buckets">Show all {open.length}</a>}>
      <ul class="list">
        {open.slice(0, ROWS_MAX).map(({ name, everybody }) => (
          <li key={name} class="row apart">
            <a href={routeOf("buckets", `/${name}`)}>{name}</a>
            <ReachBadge reach={everybody} />
          </li>
        ))}
      </ul>
      <Remark>{failure ?? (answer === undefined ? "Checking …" : rest)}</Remark>
      <Remark>{unknown > 0 && `${formatMany(unknown, "bucket")} cannot be checked at the moment.`}</Remark>
    </Card>
  );
}

function Reclaimable() {
  const { answer, failure } = useAnswer("", () => ask<StoreSpace>("store-space"), AGAIN_MS);
  const sizes = answer?.sizes;
  const parts = sizes
    ? Object.entries({ Trash: sizes.trashBytes, "Old versions": sizes.oldVersionBytes, "Unfinished uploads": sizes.uploadBytes })
    : [];
  const sumBytes = parts.reduce((sum, [, sizeBytes]) => sum + (sizeBytes ?? 0), 0);
  const remark = sizes
    ? "Free it on a bucket's page. What a lock or a bucket's history protects stays."
    : "The store cannot be counted at the moment, or not with your token.";
  return (
    <Card heading="Reclaimable space" action={sumBytes > 0 && <span>up to {formatSize(sumBytes)}</span>}>
      <ul class="list">
        {parts.map(([label, sizeBytes]) => (
          <li key={label}>
            <span>{label}</span>
            {sizeBytes === null ? "unknown" : formatSize(sizeBytes)}
            <Gauge done={(sizeBytes ?? 0) / (sumBytes || 1)} />
          </li>
        ))}
      </ul>
      <Remark>{failure ?? (answer === undefined ? "Counting …" : remark)}</Remark>
    </Card>
  );
}
