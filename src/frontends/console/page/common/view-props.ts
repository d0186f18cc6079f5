import type { Status } from "../../models/model.ts";

/** What each group of views gets from the route. */
export interface ViewProps {
  /** Only operators see the cluster. */
  readonly status: Status | undefined;
  readonly view: string;
  /** The rest of the route, such as a path or a DataNode's name. */
  readonly about: string;
}
