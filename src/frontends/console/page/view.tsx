/** Chooses the view of a route. Only the overview is in the first script. The others are loaded in groups, when one is opened. */
import type { ComponentType } from "preact";
import { Overview } from "./cluster/overview.tsx";
import { useAnswer } from "./common/server.ts";
import type { ViewProps } from "./common/view-props.ts";

interface Group {
  readonly views: readonly string[];
  readonly load: () => Promise<ComponentType<ViewProps>>;
}

const GROUPS: readonly Group[] = [
  { views: ["files", "file"], load: async () => (await import("./files/file-views.tsx")).FileView },
  { views: ["trash", "past"], load: async () => (await import("./files/history-views.tsx")).HistoryView },
  { views: ["buckets", "keys", "users", "connect"], load: async () => (await import("./admin/admin-views.tsx")).AdminView },
  {
    views: ["explain", "activity", "quorum", "nodes"],
    load: async () => (await import("./cluster/cluster-views.tsx")).ClusterView,
  },
];

const loaded = new Map<Group, ComponentType<ViewProps>>();

export function View(props: ViewProps) {
  const group = GROUPS.find(({ views }) => views.includes(props.view));
  if (group !== undefined) return <GroupView {...props} group={group} />;
  return props.status === undefined ? <h1>Only the root key may see this.</h1> : <Overview status={props.status} />;
}

function GroupView({ group, ...props }: ViewProps & { readonly group: Group }) {
  const { failure } = useAnswer(group.views.join(), async () => void loaded.set(group, await group.load()));
  const Loaded = loaded.get(group);
  if (Loaded !== undefined) return <Loaded {...props} />;
  if (failure === undefined) return null;
  return <h1>This view could not be loaded. The server does not answer, or has been upgraded. Reload the page.</h1>;
}
