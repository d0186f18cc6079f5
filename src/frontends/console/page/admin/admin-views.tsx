/** The views of buckets, keys and users, and the configuration for clients. */

import type { ViewProps } from "../common/view-props.ts";
import { ConnectView } from "../sharing/connect.tsx";
import { OneBucket } from "./bucket-page.tsx";
import { Buckets } from "./buckets.tsx";
import { KeysView } from "./keys.tsx";
import { UsersView } from "./users.tsx";

export function AdminView({ view, about }: ViewProps) {
  if (view === "buckets") return about === "" ? <Buckets /> : <OneBucket name={about} key={about} />;
  if (view === "keys") return <KeysView />;
  if (view === "users") return <UsersView about={about} key={about} />;
  return <ConnectView />;
}
