import { previousRelease } from "../../engine/version.ts";
import type { ClusterStatus } from "../../remote/cluster-status.ts";

/** The effect of `engine-version-max` on a cluster. It does not affect the health. */
export interface VersionHold {
  /** The lowest value that a member has. */
  readonly engineVersionMax: number;
  /** The highest engine version that the data of a member has. */
  readonly engineVersion: number;
  /** The members that have the setting. */
  readonly members: readonly string[];
  /** Whether all shards are known to be within the hold, so that the release of that engine version reads their data. */
  readonly canRollBack: boolean;
  /** What the hold means and how to end it, as lines of text. */
  readonly notes: readonly string[];
}

/** Describes the hold, or returns undefined if no member reports one. An unreachable shard has no `status`. */
export function versionHoldOf(
  shards: readonly ({ readonly status: ClusterStatus } | { readonly problem: string })[],
): VersionHold | undefined {
  const all = shards.flatMap((shard) => ("status" in shard ? shard.status.members : []));
  const holders = all.filter(({ report }) => report?.engineVersionMax !== undefined);
  if (holders.length === 0) return undefined;
  const members = holders.map(({ id }) => id);
  const engineVersionMax = Math.min(...holders.map(({ report }) => report!.engineVersionMax!));
  const engineVersion = Math.max(...all.map(({ report }) => report?.engineVersion ?? 0));
  const isKnown = shards.every((shard) => "status" in shard);
  const canRollBack = isKnown && engineVersion <= engineVersionMax;
  const setting = `engine-version-max on ${members.join(", ")}`;
  const notes = [
    engineVersion > engineVersionMax
      ? `The upgrade to engine version ${engineVersion} cannot be undone, although ${setting} is ${engineVersionMax}. The setting only keeps the data readable by the release of version ${engineVersion}.`
      : `The engine version is held at ${engineVersionMax} by ${setting}${canRollBack ? ", so members can return to the release of that version" : ""}.`,
    "To end the hold and finish the upgrade, remove that setting, and restart these members one at a time.",
    "With Helm, run `helm upgrade` with --reuse-values --set settings.engine-version-max=0.",
  ];
  if (engineVersionMax < previousRelease.engineVersion)
    notes.push(
      `End this hold before you upgrade a member from ${previousRelease.name}: it could not rejoin.`,
    );
  return { engineVersionMax, engineVersion, members, canRollBack, notes };
}
