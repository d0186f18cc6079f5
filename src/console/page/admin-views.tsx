/** The views of buckets, keys and users, and the configuration for clients. */
import { Buckets, OneBucket } from "./buckets.tsx";
import { ConnectView } from "./connect.tsx";
import { KeysView } from "./keys.tsx";
import { UsersView } from "./users.tsx";
import type { ViewProps } from "./view-props.ts";

export function AdminView({ view, about }: ViewProps) {
  if (view === "buckets") return about === "" ? <Buckets /> : <OneBucket name={about} key={about} />;
  if (view === "keys") return <KeysView />;
  if (view === "users") return <UsersView about={about} key={about} />;
  return <ConnectView />;
}
