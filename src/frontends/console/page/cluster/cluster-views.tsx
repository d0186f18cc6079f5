/** The views of the cluster's details. */
import { unmarked } from "../../../../core/base/register-name.ts";
import type { ViewProps } from "../common/view-props.ts";
import { Activity } from "./activity.tsx";
import { Explain } from "./explain.tsx";
import { Nodes, OneNode } from "./nodes.tsx";
import { QuorumView } from "./quorum.tsx";

export function ClusterView({ status, view, about }: ViewProps) {
  if (status === undefined) return <h1>Only the root key may see this.</h1>;
  if (view === "explain") return <Explain status={status} path={unmarked(`/${about}`)} key={about} />;
  if (view === "activity") return <Activity status={status} />;
  if (view === "quorum") return <QuorumView status={status} />;
  return about === "" ? <Nodes status={status} /> : <OneNode status={status} id={about} key={about} />;
}
