/** Leads through the first bucket, upload and client. It appears on an empty server, and stays until it is finished or hidden. */
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Folder } from "../../models/model.ts";
import { isBucket } from "../../models/places.ts";
import { NewBucket } from "./new-bucket.tsx";
import { nameOf, routeOf } from "./routes.ts";
import { ask, useAnswer } from "./server.ts";
import { useSession } from "./session.ts";
import { filesChanged } from "./signal.ts";

const STORAGE_KEY = "first-steps";
/** How many buckets are checked for a first file. */
const CHECKED_MAX = 10;

interface Progress {
  /** The path of the open bucket, or else of the first one. */
  readonly bucket: string | undefined;
  readonly hasFiles: boolean;
}

async function progressIn(directory: string | undefined): Promise<Progress> {
  const buckets = (await ask<Folder>("files", { path: "/" })).entries.filter(isBucket);
  const bucket = (buckets.find(({ path }) => `${directory}/`.startsWith(`${path}/`)) ?? buckets[0])?.path;
  const candidates = bucket === undefined ? [] : [bucket, ...buckets.slice(0, CHECKED_MAX).map(({ path }) => path)];
  for (const path of new Set(candidates))
    if ((await ask<Folder>("files", { path, limit: 1 })).entries.length > 0) return { bucket, hasFiles: true };
  return { bucket, hasFiles: false };
}

/** `directory` is the open folder of the file browser, whose own buttons are not repeated here. */
export function FirstSteps({ isEmpty, directory }: { readonly isEmpty: boolean; readonly directory?: string }) {
  const [state, setState] = useState(() => localStorage.getItem(STORAGE_KEY));
  const store = (next: "begun" | "ended"): void => {
    localStorage.setItem(STORAGE_KEY, next);
    setState(next);
  };
  const { isOperator } = useSession();
  useEffect(() => {
    if (isOperator && isEmpty && state === null) store("begun");
  }, [isEmpty]);
  const isShown = isOperator && state === "begun";
  const { answer, again } = useAnswer(`${isShown}`, async () => (isShown ? await progressIn(directory) : undefined));
  useEffect(again, [isEmpty]);
  useEffect(() => filesChanged.subscribe(again), []);
  if (answer === undefined) return null;
  const { bucket, hasFiles } = answer;
  const current = bucket === undefined ? 1 : hasFiles ? 3 : 2;
  const step = (number: number, title: string, text: string, action: ComponentChildren) => (
    <li class={number < current ? "done" : undefined} aria-current={number === current ? "step" : undefined}>
      <h3>{title}</h3>
      <p class="soft">{number < current ? "Done." : text}</p>
      {number === current && action}
    </li>
  );
  const open = bucket !== undefined && (directory ?? "/") === "/" && (
    <a class="button main" href={routeOf("files", bucket)}>
      Open {nameOf(bucket)}
    </a>
  );
  const connect = (
    <a class="button main" href={routeOf("connect")} onClick={() => store("ended")}>
      Show the configuration
    </a>
  );
  return (
    <section class="first-steps" aria-label="Get started">
      <div class="row apart">
        <h2>Get started</h2>
        <button type="button" class="bare" onClick={() => store("ended")}>
          Hide
        </button>
      </div>
      <ol>
        {step(1, "Create a bucket", "A bucket holds files, and has its own access rules.", directory !== "/" && <NewBucket />)}
        {step(2, "Upload a file", "Drop files or whole folders into the bucket.", open)}
        {step(3, "Connect a client", "Copy the settings for the AWS CLI, rclone, restic and others.", connect)}
      </ol>
    </section>
  );
}
