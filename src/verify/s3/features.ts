/** What the S3 check tests. Each feature gets keys of its own, so that a defect in one does not hide the others. */
import type { S3Operation } from "./history.ts";

export interface Step {
  readonly kind: S3Operation["kind"];
  /** `absent` is `If-None-Match: *`. The others are `If-Match` with the ETag that was seen last, or first. */
  readonly condition?: "absent" | "latest" | "first";
}

/** One client sends `steps` in order. If there is a rival, it then races against several requests of the kind under test. */
export interface Trial {
  readonly steps: readonly Step[];
  readonly rival?: Step;
}

export interface Feature {
  /** The name in JSON. */
  readonly name: string;
  readonly title: string;
  /** Requests that are sent one at a time. A condition occurs both where it holds and where it does not. */
  readonly probe: readonly Step[];
  /** The load draws its requests from this list. The first one is the request under test. */
  readonly mix: readonly [Step, ...Step[]];
  /** How the check gets the evidence that the load has not given. A feature without a trial needs none. */
  readonly trial?: Trial;
}

export const GET: Step = { kind: "get" };
const HEAD: Step = { kind: "head" };
const PUT: Step = { kind: "put" };
const DELETE: Step = { kind: "delete" };
const LIST: Step = { kind: "list" };
const COMPLETE: Step = { kind: "complete" };

function ifNoneMatch(kind: Step["kind"], title: string): Feature {
  const step: Step = { kind, condition: "absent" };
  const mix = [step, step, step, step, DELETE, GET] as const;
  return {
    name: `${kind}-if-none-match`,
    title: `${title} If-None-Match`,
    probe: [step, step, DELETE, step],
    mix,
    trial: { steps: [DELETE], rival: step },
  };
}

function ifMatch(kind: Step["kind"], title: string): Feature {
  const step: Step = { kind, condition: "latest" };
  const probe = [PUT, PUT, { kind, condition: "first" }, step] as const;
  const trial = { steps: [PUT], rival: kind === "delete" ? PUT : step };
  return { name: `${kind}-if-match`, title: `${title} If-Match`, probe, mix: [step, step, step, PUT, GET], trial };
}

function ifMatchAfterDelete(kind: Step["kind"], title: string): Feature {
  const step: Step = { kind, condition: "latest" };
  return {
    name: `${kind}-if-match-deleted`,
    title: `${title} If-Match after DELETE`,
    probe: [PUT, step, DELETE, step],
    mix: [step, step, step, step, PUT, PUT, DELETE, GET],
    trial: { steps: [PUT], rival: DELETE },
  };
}

export const PUT_AND_GET: Feature = {
  name: "put-get",
  title: "PUT and GET",
  probe: [GET, PUT, GET],
  mix: [GET, PUT],
  trial: { steps: [PUT, GET] },
};

export const FEATURES: readonly Feature[] = [
  PUT_AND_GET,
  {
    name: "delete",
    title: "DELETE",
    probe: [PUT, DELETE],
    mix: [DELETE, PUT, GET, GET],
    trial: { steps: [PUT, GET, DELETE, GET] },
  },
  {
    name: "list",
    title: "listing",
    probe: [PUT, LIST],
    mix: [LIST, LIST, PUT, PUT, DELETE],
    trial: { steps: [PUT, LIST, PUT, LIST, DELETE, LIST] },
  },
  {
    name: "complete",
    title: "multipart",
    probe: [COMPLETE],
    mix: [COMPLETE, COMPLETE, PUT, GET, GET, GET],
    trial: { steps: [COMPLETE, GET] },
  },
  {
    name: "head",
    title: "HEAD",
    probe: [HEAD, PUT, HEAD],
    mix: [HEAD, HEAD, PUT, DELETE],
    trial: { steps: [PUT, HEAD, PUT, HEAD, DELETE, HEAD] },
  },
  ifNoneMatch("put", "PUT"),
  ifMatch("put", "PUT"),
  ifMatchAfterDelete("put", "PUT"),
  ifMatch("delete", "DELETE"),
  ifNoneMatch("complete", "multipart"),
  ifMatch("complete", "multipart"),
  ifMatchAfterDelete("complete", "multipart"),
];

/** All kinds of requests on the same keys. It runs only if the service has passed every probe. */
export const MIXED: Feature = {
  name: "mixed",
  title: "all together",
  probe: [],
  mix: [GET, ...FEATURES.flatMap(({ mix }) => mix)],
};

export interface Finding {
  /**
   * `not supported`: the service rejects the request. `ignored`: it writes although the condition is false, even without
   * concurrency. `racy`: it honours the condition of a lone request, but its responses to concurrent writes contradict each
   * other. `violated`: any other history that is not linearizable. `unknown`: the check could not decide.
   */
  readonly verdict: "ok" | "not supported" | "ignored" | "racy" | "violated" | "unknown";
  /** The reason for `not supported` or `unknown`, or the documented behaviour that explains a violation. */
  readonly reason?: string;
  /** The requests that show a violation. */
  readonly operations?: readonly S3Operation[];
}
