/** The part of a deletion's dialog that ends the public access and the shares of folders, or says that they stay. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { formatCount } from "../../../../core/base/units.ts";
import { BATCH_MAX } from "../../models/file-model.ts";
import type { LastingAccess } from "../../models/grant-model.ts";
import { post } from "../common/server.ts";
import { usePublicRegions } from "./public.tsx";

const LISTED_MAX = 5;

function batchesOf(markers: readonly string[]): readonly (readonly string[])[] {
  const count = Math.ceil(markers.length / BATCH_MAX);
  return Array.from({ length: count }, (_, index) => markers.slice(index * BATCH_MAX, (index + 1) * BATCH_MAX));
}

/** @throws Refusal */
async function checkedAccess(markers: readonly string[]): Promise<LastingAccess> {
  const found: LastingAccess[] = [];
  for (const batch of batchesOf(markers)) found.push(await post<LastingAccess>("lasting-access", {}, batch));
  const all = (part: keyof LastingAccess): readonly string[] => [...new Set(found.flatMap((one) => one[part]))];
  return { published: all("published"), shares: all("shares"), staying: all("staying") };
}

/** A deletion needs fewer servers and rights than this check, so a failed check only says so. */
export async function accessOutlasting(markers: readonly string[]): Promise<LastingAccess> {
  const staying = ["Any public access and any shares, because they could not be checked."];
  return await checkedAccess(markers).catch(() => ({ published: [], shares: [], staying }));
}

interface AccessEnding {
  readonly choices: ComponentChildren;
  /** Whether `end` has anything to do. */
  readonly endsAny: boolean;
  /** Ends what is ticked. It can be repeated after a failure. @throws Refusal */
  readonly end: () => Promise<void>;
}

export function useAccessEnding(markers: readonly string[], access: LastingAccess | undefined): AccessEnding {
  const { published = [], shares = [], staying = [] } = access ?? {};
  const [keepsPublic, keepPublic] = useState(false);
  const [keepsShares, keepShares] = useState(false);
  const regions = usePublicRegions();
  const [endsPublic, endsShares] = [published.length > 0 && !keepsPublic, shares.length > 0 && !keepsShares];
  const end = async (): Promise<void> => {
    if (endsPublic) {
      const still = (await checkedAccess(markers)).published.filter((path) => published.includes(path));
      for (const path of still) await post("public", { path, public: "off" });
      regions?.again();
    }
    if (endsShares) for (const batch of batchesOf(markers)) await post("end-shares", {}, batch);
  };
  const choices = published.length + shares.length + staying.length > 0 && (
    <div class="lasting-access">
      <p>Access belongs to a folder's name. Unless it ends, it also opens whatever is stored under that name later.</p>
      <Ending
        label="End the public access"
        lines={published.map((path) => `Anybody may download from ${path.slice(1, -1)}.`)}
        isKept={keepsPublic}
        onKeep={keepPublic}
      />
      <Ending label="End the shares" lines={shares} isKept={keepsShares} onKeep={keepShares} />
      {staying.length > 0 && (
        <div class="banner warning">
          <strong>This access stays:</strong>
          <Lines lines={staying} />
        </div>
      )}
    </div>
  );
  return { choices, endsAny: endsPublic || endsShares, end };
}

interface EndingProps {
  readonly label: string;
  readonly lines: readonly string[];
  readonly isKept: boolean;
  readonly onKeep: (isKept: boolean) => void;
}

function Ending({ label, lines, isKept, onKeep }: EndingProps) {
  if (lines.length === 0) return null;
  return (
    <div>
      <label class="check">
        <input type="checkbox" checked={!isKept} onChange={() => onKeep(!isKept)} />
        {label}
      </label>
      <Lines lines={lines} />
    </div>
  );
}

function Lines({ lines }: { readonly lines: readonly string[] }) {
  return (
    <ul>
      {lines.slice(0, LISTED_MAX).map((line) => (
        <li key={line}>{line}</li>
      ))}
      {lines.length > LISTED_MAX && <li>and {formatCount(lines.length - LISTED_MAX)} more</li>}
    </ul>
  );
}
