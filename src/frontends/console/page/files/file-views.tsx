/** The views of a folder and of a file. */
import { unmarked } from "../../../../core/base/register-name.ts";
import { isSingleNode } from "../cluster/overview.tsx";
import { directoryOf } from "../common/routes.ts";
import type { ViewProps } from "../common/view-props.ts";
import { Files } from "./files.tsx";

export function FileView({ status, view, about }: ViewProps) {
  const path = unmarked(`/${about}`);
  const need = status === undefined || isSingleNode(status) ? 0 : Math.max(status.quorum.w, status.quorum.r);
  const copyOf = status?.mirrors?.find(({ bucket, state }) => state !== "cannot begin" && bucket === about.split("/")[0])?.source;
  const isFile = view === "file";
  return <Files path={path} isFile={isFile} need={need} copyOf={copyOf} key={`/${isFile ? directoryOf(path) : path}`} />;
}
