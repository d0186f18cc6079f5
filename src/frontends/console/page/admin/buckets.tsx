/** The list of all buckets. */

import { formatCount, formatRoundSize, formatSize } from "../../../../core/base/units.ts";
import { publicLabel, type Reach, reachesAnything } from "../../../../core/views/reach.ts";
import type { BucketSize } from "../../models/admin-model.ts";
import type { Bucket } from "../../models/model.ts";
import { Loaded } from "../common/loaded.tsx";
import { NewBucket } from "../common/new-bucket.tsx";
import { useNotice } from "../common/notice.tsx";
import { routeOf } from "../common/routes.ts";
import { ask, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { when } from "../common/times.ts";
import { ReachBadge } from "../sharing/public.tsx";
import { WholeStoreSpace } from "./bucket-space.tsx";

export function Buckets() {
  const { mayCreateBuckets, isOperator } = useSession();
  const listed = useAnswer("buckets", () => ask<readonly Bucket[]>("buckets"));
  // Counting takes longer, so the names appear first.
  const sizes = useAnswer("sizes", () => ask<readonly BucketSize[]>("bucket-sizes"));
  const counts = new Map(sizes.answer?.map((size) => [size.name, size]));
  const showsKept = sizes.answer?.some(({ kept }) => kept !== undefined);
  const isCounting = sizes.answer === undefined && sizes.failure === undefined;
  const [notice] = useNotice(true);
  return (
    <>
      <header>
        <div class="row apart">
          <h1>Buckets</h1>
          {mayCreateBuckets && <NewBucket opens="buckets" />}
        </div>
        <p class="soft">Open a bucket to see its space and its settings.</p>
      </header>
      {notice}
      <Loaded from={listed}>
        {(buckets) =>
          buckets.length === 0 ? (
            <p>There are no buckets yet.</p>
          ) : (
            <table class="records">
              <thead>
                <tr>
                  <th>Name</th>
                  <th class="number">Objects</th>
                  <th class="number">Size</th>
                  {showsKept && <th class="number wide">Old versions</th>}
                  {showsKept && <th class="number wide">Trash</th>}
                  <th class="number wide">Quota</th>
                  <th>Access</th>
                  <th class="wide">Versioning</th>
                  <th class="wide">Created</th>
                  <th class="wide">Files</th>
                </tr>
              </thead>
              <tbody>
                {/* biome-ignore lint/complexity/noExcessiveCognitiveComplexity: the markup has many optional parts */}
                {buckets.map(({ name, public: access, versions, quotaBytes, createdAtMs, everybody }) => {
                  const { count, kept } = counts.get(name) ?? {};
                  // A user that may list only some folders can see neither the bucket's size nor its settings.
                  const isPartial = sizes.answer !== undefined && !counts.has(name);
                  const missing = isCounting ? "…" : isPartial ? "–" : "unknown";
                  return (
                    <tr key={name}>
                      <td>
                        <a href={routeOf(isPartial ? "files" : "buckets", `/${name}`)}>{name}</a>
                      </td>
                      <td class="number">{count ? formatCount(count.objects) : missing}</td>
                      <td class="number">{count ? formatSize(count.sizeBytes) : missing}</td>
                      {showsKept && <td class="number wide">{kept ? formatSize(kept.oldVersionBytes) : missing}</td>}
                      {showsKept && <td class="number wide">{kept ? formatSize(kept.trashBytes) : missing}</td>}
                      <td class="number wide">
                        {quotaBytes === undefined ? "–" : quotaBytes === null ? "None" : formatRoundSize(quotaBytes)}
                      </td>
                      <td class="access">{access ? <PublicCell reach={everybody} /> : "–"}</td>
                      <td class="wide">{versions ? { on: "On", off: "Off" }[versions] : "–"}</td>
                      <td class="soft wide">{createdAtMs > 0 ? when(createdAtMs) : ""}</td>
                      <td class="wide">
                        <a href={routeOf("files", `/${name}`)} aria-label={`Browse ${name}`}>
                          Browse
                        </a>
                      </td>
                    </tr>
                  );
                })}
              </tbody>
            </table>
          )
        }
      </Loaded>
      {isOperator && <WholeStoreSpace />}
    </>
  );
}

function PublicCell({ reach }: { readonly reach: Reach | undefined }) {
  if (reach === undefined) return <>Unknown</>;
  return reachesAnything(reach) ? <ReachBadge reach={reach} /> : publicLabel(reach);
}
