/** The views of the trash and of a folder's past. */
import { unmarked } from "../../../../core/base/register-name.ts";
import type { ViewProps } from "../common/view-props.ts";
import { Past } from "./past.tsx";
import { Trash } from "./trash.tsx";

export function HistoryView({ view, about }: ViewProps) {
  if (view === "past") {
    const [at, ...names] = about.split("/");
    return <Past path={unmarked(`/${names.join("/")}`)} atMs={Number(at) || 0} key={about} />;
  }
  const path = unmarked(`/${about}`);
  return <Trash path={path} key={path} />;
}
