/** The views of files, of their past and of the trash. */
import { unmarked } from "../../../../core/base/register-name.ts";
import { isSingleNode } from "../cluster/overview.tsx";
import { directoryOf } from "../common/routes.ts";
import type { ViewProps } from "../common/view-props.ts";
import { Files } from "./files.tsx";
import { Past } from "./past.tsx";
import { Trash } from "./trash.tsx";

export function FileView({ status, view, about }: ViewProps) {
  if (view === "past") {
    const [at, ...names] = about.split("/");
    return <Past path={unmarked(`/${names.join("/")}`)} atMs={Number(at) || 0} key={about} />;
  }
  const path = unmarked(`/${about}`);
  if (view === "trash") return <Trash path={path} key={path} />;
  const need = status === undefined || isSingleNode(status) ? 0 : Math.max(status.quorum.w, status.quorum.r);
  const copyOf = status?.mirrors?.find(({ bucket, state }) => state !== "cannot begin" && bucket === about.split("/")[0])?.source;
  const isFile = view === "file";
  return <Files path={path} isFile={isFile} need={need} copyOf={copyOf} key={`/${isFile ? directoryOf(path) : path}`} />;
}
